#!/usr/bin/env python3
"""Checks that the manual page of raftd lists the log events of the sources, with their levels, fields and reasons.

The explanations in LogEvents.swift are written by hand.
"""

import glob
import os
import re
import sys

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
TARGET = os.path.join(TOP, "Sources/Programs/raftd/LogEvents.swift")

# The name of the field that each kind stands for.
KINDS = {"term": "term", "leader": "leader", "otherPeer": "other", "reason": "reason",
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


def sources(*patterns):
    for pattern in patterns:
        for path in sorted(glob.glob(os.path.join(TOP, "Sources", pattern), recursive=True)):
            with open(path, encoding="utf-8") as file:
                yield file.read()


class Event:
    """The levels and the fields of an event, from the sources."""

    def __init__(self):
        self.levels, self.fields = [], []

    def add(self, levels, body):
        self.levels += [level for level in levels if level not in self.levels]
        for kind, text in re.findall(
                r'\.(number|text|duration|term|leader|otherPeer|reason|detail)\((?:"([A-Za-z]+)")?', body):
            field = text + ("Microseconds" if kind == "duration" else "") or KINDS.get(kind)
            if field and field not in self.fields:
                self.fields.append(field)


# The beginning of an event: its level, which may depend on something, and then its name.
NAME = re.compile(r'((?:\.(?:error|warning|info|debug)\b[^"]*?)+),\s+(?:"|\.)([A-Za-z]+)[",]')


def events():
    found = {}
    for text in sources("Peer/RaftServer/**/LogLine*.swift", "Service/RaftService/**/LogLine*.swift",
                        "Service/RaftService/**/LeaderCommand+Address.swift", "Raft/**/Observation.swift"):
        for chunk in chunks(text):
            chunk = re.sub(r'"\s*\+\s*"', "", re.sub(r"\s+", " ", chunk))
            if name := NAME.search(chunk):
                levels = re.findall(r"\.(error|warning|info|debug)\b", name[1])
                found.setdefault(name[2], Event()).add(levels, chunk)
    return found


def chunks(text):
    """The declarations; if one names several events, its cases."""
    for part in re.split(r"\n +(?:public |package |private |fileprivate )?static ", text):
        yield from re.split(r"\n +case \.", part) if len(NAME.findall(part)) > 1 else [part]


def reasons():
    """The words of each type in REASONS."""
    found = {}
    for text in sources("Raft/**/*.swift", "Service/RaftGuard/**/*.swift"):
        for match in re.finditer(
                r"enum (Kind|Reason|RunEndReason|ElectionCause): String.*?\{(.*?)\n *(?:\}|var |public var )", text, re.S):
            owner = match[1] if match[1] in REASONS else \
                re.findall(r"^(?:public |package )?(?:extension|struct|enum) (\w+)", text[:match.start()], re.M)[-1]
            if owner in REASONS:
                cases = ", ".join(re.findall(r"^ *case (.+)$", match[2], re.M)).split(", ")
                found[owner] = [case.split('"')[1] if '"' in case else case for case in cases]
    return found


def listed():
    """The entries of the manual page: an event with its fields, or some events with their reasons."""
    with open(TARGET, encoding="utf-8") as file:
        entries = re.findall(r"^ {8}(\w.*)\n((?: {10}.*\n)+)", file.read(), re.M)
    for term, lines in entries:
        text = " ".join(lines.split())
        yield term, text.partition("Fields: ")[2].rstrip(".") if "(" in term else text


def wanted():
    """The entries that the sources call for."""
    found, words = events(), reasons()
    reserved = {"time", "level", "event", "cluster", "peer", "message"}
    for name, event in found.items():
        if reserved & set(event.fields):
            raise SystemExit(f"{name} has a field that every line has already")
    if missing := set(REASONS) - set(words):
        raise SystemExit(f"there are no reasons of {', '.join(sorted(missing))}: see REASONS")
    for name, event in found.items():
        yield f"{name} ({', '.join(event.levels)})", ", ".join(event.fields)
    for owner, label in REASONS.items():
        yield label, ", ".join(words[owner])


def main():
    page, code = set(listed()), set(wanted())
    for verb, entries in (("lacks", code - page), ("has, unlike the sources,", page - code)):
        for term, words in sorted(entries):
            print(f"LogEvents.swift {verb} {term}: {words or 'no fields'}")
    if page != code:
        return 1
    print("the manual page has the events of the log as they are")
    return 0


if __name__ == "__main__":
    sys.exit(main())
