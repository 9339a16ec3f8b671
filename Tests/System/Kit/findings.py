#!/usr/bin/env python3
"""Checks that Findings+Order.swift lists each declared finding exactly once.

Swift cannot enumerate static properties, so that list is written by hand. The detection in a finding's declaration
runs only if the finding is in the list.
"""

import pathlib
import re
import sys

VERDICT = pathlib.Path(__file__).resolve().parents[3] / "Sources/Service/RaftVerdict"
ORDER = VERDICT / "Findings/Findings+Order.swift"

# Matches both `static let name = Finding.Code(` and `static let name: Finding.Code =`.
DECLARATION = re.compile(r"static\s+let\s+(\w+)\s*[:=]\s*(?:Finding\.)?Code\s*[(=]")


def code(path):
    """The text of a Swift file without its comments."""
    return re.sub(r"//.*", "", path.read_text(encoding="utf-8"))


def problems():
    declared = {name for path in VERDICT.rglob("*.swift") for name in DECLARATION.findall(code(path))}
    listed = re.findall(r"(?<!\w)\.(\w+)", code(ORDER))
    for name in sorted(declared | set(listed)):
        if name not in listed:
            yield f"{ORDER.name} lacks .{name}: add it to allCases"
        elif name not in declared:
            yield f"found no declaration of .{name}: write it as `static let {name} = Finding.Code(...)`"
        elif listed.count(name) > 1:
            yield f"{ORDER.name} lists .{name} more than once: keep one entry"


def main():
    found = list(problems())
    print("\n".join(found) or f"{ORDER.name} lists each finding once")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
