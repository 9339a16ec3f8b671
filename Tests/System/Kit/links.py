#!/usr/bin/env python3
"""Fails unless every link and every picture of a page leads to a file, because pages are also read on a
code host.

There, a link of DocC's own (`doc:`) leads nowhere. Such links are made only in the documentation that is
built (catalogue.py). Links out of the repository are not followed.

It also fails if a program's message sends the reader to a heading that the manual does not have.
"""

import glob
import os
import re
import subprocess
import sys

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")


def prose(text):
    """The text without code."""
    return re.sub(r"`[^`\n]*`", "", re.sub(r"^ *```.*?^ *```$", "", text, flags=re.M | re.S))


def dead_links(page, text):
    text = prose(text)
    for link in re.findall(r"\]\(([^)\s]+)", text) + re.findall(r"<(doc:[^>\s]+)>", text):
        if link.startswith("doc:"):
            yield f"{page}: {link} leads nowhere on a code host: name the file"
        elif not re.match(r"[a-z]+:", link):
            path, _, heading = link.partition("#")
            target = os.path.join(TOP, os.path.dirname(page), path) if path else os.path.join(TOP, page)
            if not os.path.isfile(target):
                yield f"{page}: {link}: there is no such file"
            elif heading and heading not in headings(target):
                yield f"{page}: {link}: there is no such heading"


def headings(path):
    """The anchors of a page."""
    with open(path, encoding="utf-8") as file:
        return [anchor(heading) for heading in re.findall(r"^#+ (.*)$", prose(file.read()), re.M)]


def anchor(heading):
    """The anchor that code hosts make of a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def dead_quotations():
    """The headings that a message quotes, as in: see "A replaced log" in the manual."""
    known = [name for page in glob.glob(f"{TOP}/Sources/Manual.docc/*.md") for name in headings(page)]
    quoted = []
    for path in glob.glob(f"{TOP}/Sources/**/*.swift", recursive=True):
        with open(path, encoding="utf-8") as file:
            # A long message is a sum of string literals.
            text = re.sub(r'(?<!\\)"\s*\+\s*"', "", file.read())
        quoted += [(os.path.relpath(path, TOP), title) for title in re.findall(r'"([^"\\]+)\\?"\s+in\s+the\s+manual', text)]
    assert quoted, "no message quotes a heading any more, or this check no longer recognizes one"
    return [f"{path}: the manual has no heading {title!r}" for path, title in quoted if anchor(title) not in known]


def main():
    pages = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"], cwd=TOP,
        check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    dead = dead_quotations()
    for page in pages:
        with open(os.path.join(TOP, page), encoding="utf-8") as file:
            dead += dead_links(page, file.read())
    print("\n".join(dead) if dead else f"{len(pages)} pages, no dead link")
    return 1 if dead else 0


if __name__ == "__main__":
    sys.exit(main())
