#!/usr/bin/env python3
"""Copies a documentation catalogue, and adapts its links to DocC.

usage: catalogue.py Sources/MODULE/MODULE.docc COPY

The articles are also read on a code host, where a link names a file. DocC would take that for a web
address. In the copy, a link to an article of the same catalogue is one that DocC follows and checks. Of
any other link to a file, only the words remain.

A code host shows README.md as the first page of a folder, whereas DocC wants the catalogue's name for
that page. So the copy of README.md is called MODULE.md.
"""

import os
import re
import shutil
import sys
from pathlib import Path

import links

# A link to a file, but not a picture and not a web address.
LINK = re.compile(r"(?<!!)\[([^\]]+)\]\((?![a-z]+:)([^)\s]+)\)")
# A link that stands alone in a list: DocC makes its table of contents of these.
TOPIC = re.compile(r"^- " + LINK.pattern + "$", re.M)
CODE = re.compile(r"(^ *```.*?^ *```$)", re.M | re.S)


def translated(prose, page):
    prose = TOPIC.sub(lambda link: f"- <doc:{reference}>"
                      if (reference := reference_to(link[2], page)) else link[0], prose)
    return LINK.sub(lambda link: f"[{link[1]}](doc:{reference})"
                    if (reference := reference_to(link[2], page)) else link[1], prose)


def reference_to(link, page):
    """DocC's name for an article of the same catalogue, or for a heading in one; `None` for other links."""
    path, _, anchor = link.partition("#")
    if "/" in path or path and not path.endswith(".md"):
        return None
    target = os.path.join(os.path.dirname(page), path) if path else page
    name = Path(target).parent.stem if Path(target).stem == "README" else Path(target).stem
    # A link within a page names the page too, or DocC would take "#Start-here" for a link to the page "Start".
    return name + (f"#{heading(target, anchor)}" if anchor else "")


def heading(path, anchor):
    """DocC's anchor for a heading, from the anchor that code hosts use."""
    with open(path, encoding="utf-8") as file:
        headings = re.findall(r"^#+ (.*)$", CODE.sub("", file.read()), re.M)
    return next(text.replace(" ", "-") for text in headings if links.anchor(text) == anchor)


def translate(path):
    with open(path, encoding="utf-8") as file:
        parts = CODE.split(file.read())
    text = "".join(part if place % 2 else translated(part, path) for place, part in enumerate(parts))
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def main():
    source, copy = sys.argv[1:]
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(source, copy)
    for directory, _, names in os.walk(copy):
        for one in names:
            if one.endswith(".md"):
                translate(os.path.join(directory, one))
    first_page = Path(copy, "README.md")
    if first_page.exists():
        first_page.rename(first_page.with_stem(Path(source).stem))
    return 0


if __name__ == "__main__":
    sys.exit(main())
