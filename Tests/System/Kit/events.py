#!/usr/bin/env python3
"""Writes the manual's tables of all log events, from the sources.

usage: events.py            write them into Troubleshooting.md
       events.py --check    only check whether they are up to date
"""

import glob
import os
import re
import sys

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
ARTICLE = os.path.join(TOP, "Sources/Manual.docc/Troubleshooting.md")
MARK = "<!-- Tests/System/Kit/events.py writes the tables from here on. -->\n"

# The name of the field that each kind stands for.
KINDS = {"term": "term", "leader": "leader", "other": "other", "reason": "reason",
         "detail": "detail"}

# The types whose cases are the words in `reason`, and the events that have them.
REASONS = {
    "ElectionCause": "`leaderSuspected`, `preVoteStarted`, `electionStarted`, `leadershipWon`, `following`",
    "VoteRefusal": "`preVoteRefused`, `voteRefused`",
    "StepDownReason": "`leadershipLost`",
    "TransferRefusal": "`transferRefused`",
    "Succession": "`givesWay`",
    "CommandEnd": "`commandEnded`",
}

# A value that is interpolated into a Swift string.
VALUE = r"\\\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"


def sources(*patterns):
    for pattern in patterns:
        for path in sorted(glob.glob(os.path.join(TOP, "Sources", pattern), recursive=True)):
            with open(path, encoding="utf-8") as file:
                yield file.read()


class Event:
    """The levels, the sentence and the fields of an event, from the sources."""

    def __init__(self):
        self.levels, self.line, self.fields = [], "", []

    def add(self, levels, body, start):
        self.levels += [level for level in levels if level not in self.levels]
        self.line = self.line or sentence(body, start)
        for kind, text in re.findall(
                r'\.(number|text|span|term|leader|other|reason|detail)\((?:"([A-Za-z]+)")?', body):
            field = text + ("Microseconds" if kind == "span" else "") or KINDS.get(kind)
            if field and field not in self.fields:
                self.fields.append(field)


# The beginning of an event: its level, which may depend on something, and then its name.
NAME = re.compile(r'((?:\.(?:error|warning|info|debug)\b[^"]*?)+),\s+(?:"|\.)([A-Za-z]+)[",]')


def events():
    found = {}
    for text in sources("Peer/RaftServer/**/LogRecord*.swift", "Service/RaftService/**/LogRecord*.swift",
                        "Raft/**/Observation.swift"):
        for chunk in chunks(text):
            chunk = re.sub(r'"\s*\+\s*"', "", re.sub(r"\s+", " ", chunk))
            if name := NAME.search(chunk):
                levels = re.findall(r"\.(error|warning|info|debug)\b", name[1])
                found.setdefault(name[2], Event()).add(levels, chunk, name.end())
    return found


def chunks(text):
    """The declarations; if one names several events, its cases."""
    for part in re.split(r"\n +(?:public |package |private |fileprivate )?static ", text):
        yield from re.split(r"\n +case \.", part) if len(NAME.findall(part)) > 1 else [part]


def sentence(chunk, start):
    """The longest text after the event's name; if that consists only of values, the texts before it.

    An event that only passes on a sentence has an ellipsis.
    """
    after, before = texts(chunk[start:]), texts(chunk[:start])
    line = max(after, key=len, default="")
    if not re.search("[a-z]{4}", line):
        line = " / ".join(text.strip(" ;") for text in before if " " in text)
    return "`" + line.replace("|", "\\|") + "`" if line else "`…`"


def texts(code):
    """The texts in quotation marks, without names of fields, and with an ellipsis for each value."""
    code = re.sub(r'\.(?:number|text|span)\("[A-Za-z]+"', "", code)
    found = re.findall(rf'"((?:{VALUE}|\\.|[^"\\])*)"', code)
    return [re.sub("…+", "…", re.sub(VALUE, "…", text)).replace('\\"', '"') for text in found]


def reasons():
    """The words of each type in REASONS."""
    found = {}
    for text in sources("Raft/**/*.swift", "Service/RaftGuard/**/*.swift"):
        for match in re.finditer(
                r"enum (Kind|Reason|ElectionCause): String.*?\{(.*?)\n *(?:\}|var |public var )", text, re.S):
            owner = match[1] if match[1] in REASONS else \
                re.findall(r"^(?:public |package )?(?:extension|struct|enum) (\w+)", text[:match.start()], re.M)[-1]
            if owner in REASONS:
                cases = ", ".join(re.findall(r"^ *case (.+)$", match[2], re.M)).split(", ")
                found[owner] = [case.split('"')[1] if '"' in case else case for case in cases]
    return found


def tables():
    found, words = events(), reasons()
    reserved = {"time", "level", "event", "cluster", "peer", "message"}
    for name, event in found.items():
        if reserved & set(event.fields):
            raise SystemExit(f"{name} has a field that every line has already")
    if missing := set(REASONS) - set(words):
        raise SystemExit(f"there are no reasons of {', '.join(sorted(missing))}: see REASONS")
    yield "\n| event | level | line | fields |\n| --- | --- | --- | --- |\n"
    for name in sorted(found, key=str.lower):
        event = found[name]
        fields = ", ".join(f"`{field}`" for field in event.fields)
        yield f"| `{name}` | {', '.join(event.levels)} | {event.line} | {fields} |\n"
    yield "\n| `reason` of | its words |\n| --- | --- |\n"
    for owner, label in REASONS.items():
        yield f"| {label} | {', '.join(f'`{word}`' for word in words[owner])} |\n"


def main():
    with open(ARTICLE, encoding="utf-8") as file:
        article = file.read()
    renewed = article.split(MARK)[0] + MARK + "".join(tables())
    if renewed == article:
        print("the events of the log stand in Troubleshooting.md as they are")
        return 0
    if sys.argv[1:] == ["--check"]:
        print("Troubleshooting.md lists other events of the log: run Tests/System/Kit/events.py")
        return 1
    with open(ARTICLE, "w", encoding="utf-8") as file:
        file.write(renewed)
    print("renewed the events of the log in Troubleshooting.md; commit it")
    return 0


if __name__ == "__main__":
    sys.exit(main())
