#!/usr/bin/env python3
"""Writes the list of all log events for the manual page of raftd, from the sources.

usage: events.py            write it into LogEvents.swift
       events.py --check    only check whether it is up to date
"""

import glob
import os
import re
import sys
import textwrap

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
TARGET = os.path.join(TOP, "Sources/Programs/raftd/LogEvents.swift")
FRAME = '''\
// Tests/System/Kit/events.py writes this file from the sources.

import RaftCommandLine

/// Every event of the log, for the manual page.
let logEvents: [ProgramSyntax.Section] = [
    .init(
        "Log events",
        #"""
{events}
        """#),
    .init(
        "Reasons",
        #"""
{reasons}
        """#),
]
'''
INTRODUCTION = '''\
With --log-format json, each line is an object with time, level, event, cluster, peer,
message and the event's fields. Names of events and fields are stable. The field other is
the peer that the event is about, detail is text of the system or a file, and spans end
in Microseconds. The event fatal is the last line before an exit with an error; if the
configuration is to blame, cluster and peer are null.
'''

# The name of the field that each kind stands for.
KINDS = {"term": "term", "leader": "leader", "other": "other", "reason": "reason",
         "detail": "detail"}

# The types whose cases are the words in `reason`, and the events that have them.
REASONS = {
    "ElectionCause": "leaderSuspected, preVoteStarted, electionStarted, leadershipWon, following",
    "VoteRefusal": "preVoteRefused, voteRefused",
    "StepDownReason": "leadershipLost",
    "TransferRefusal": "transferRefused",
    "Succession": "givesWay",
    "CommandEnd": "commandEnded",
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
    for text in sources("Peer/RaftServer/**/LogLine*.swift", "Service/RaftService/**/LogLine*.swift",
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
    return line or "…"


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


def entry(term, text):
    return "\n".join([term, *textwrap.wrap(text, 90, initial_indent="  ", subsequent_indent="  ", break_on_hyphens=False)])


def source():
    found, words = events(), reasons()
    reserved = {"time", "level", "event", "cluster", "peer", "message"}
    for name, event in found.items():
        if reserved & set(event.fields):
            raise SystemExit(f"{name} has a field that every line has already")
    if missing := set(REASONS) - set(words):
        raise SystemExit(f"there are no reasons of {', '.join(sorted(missing))}: see REASONS")
    lines = [INTRODUCTION]
    for name in sorted(found, key=str.lower):
        event = found[name]
        fields = f" Fields: {', '.join(event.fields)}." if event.fields else ""
        lines.append(entry(f"{name} ({', '.join(event.levels)})", f"“{event.line}”{fields}"))
    causes = ["The field reason of these events has one of these words.\n"]
    causes += [entry(label, ", ".join(words[owner])) for owner, label in REASONS.items()]
    return FRAME.format(events=textwrap.indent("\n".join(lines), " " * 8), reasons=textwrap.indent("\n".join(causes), " " * 8))


def main():
    renewed = source()
    with open(TARGET, encoding="utf-8") as file:
        if file.read() == renewed:
            print("the manual page has the events of the log as they are")
            return 0
    if sys.argv[1:] == ["--check"]:
        print("the manual page lists other events of the log: run Tests/System/Kit/events.py")
        return 1
    with open(TARGET, "w", encoding="utf-8") as file:
        file.write(renewed)
    print("renewed the events of the log in LogEvents.swift; commit it")
    return 0


if __name__ == "__main__":
    sys.exit(main())
