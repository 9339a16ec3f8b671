"""Puts many bugs into one build, where an environment variable selects one of them.

Compiling takes much longer than finding that a test fails. So each function that a bug changes
becomes a `switch`, with one case for each of its bugs and the original body as the default. This
is known as mutant schemata. A bug that changes anything else, such as a stored property, cannot be
switched and needs a build of its own.
"""

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

VARIABLE = "RAFT_PLANTED_BUG"

# The sources are formatted, so a declaration begins a line, and its last brace is indented alike.
DECLARATION = re.compile(
    r"^(?P<indent> *)(?:[@\w]+(?:\(\w+\))? )*?"
    r"(?:(?P<function>func |init[?(<]|subscript[(<])|var \w+: [^=\n]*(?=\{)|let \w+ = Command\()", re.MULTILINE)
# The body of a command of raftctl is a closure.
PARAMETERS = re.compile(r"\s*[\w, ]+ in(?=\n)|")
ACCESSOR = re.compile(r"\s*(?:get|set|didSet|willSet|_modify)\b")
COMMENT = re.compile(r"^\s*//.*$", re.MULTILINE)
CASE = re.compile(r"^(?:case (\d+)|default): // planted$", re.MULTILINE)


class Edit(NamedTuple):
    """The replacement of a part of a file."""

    path: str
    start: int
    end: int
    text: str


class Body(NamedTuple):
    """The text between the braces of a function or a computed property."""

    path: str
    start: int
    end: int
    has_result: bool


def edited(text: str, edits: list[Edit], offset: int = 0) -> str:
    """Applies edits to a text that begins at `offset` in its file."""
    for edit in sorted(edits, reverse=True):
        text = text[:edit.start - offset] + edit.text + text[edit.end - offset:]
    return text


def outside_brackets(text: str) -> str:
    """Blanks everything that is in brackets of any kind, but keeps the outermost brackets."""
    kept, depth = [], 0
    for character in text:
        depth -= character in ")]}"
        kept.append(character if depth == 0 else " ")
        depth += character in "([{"
    return "".join(kept)


def bodies(path: str, text: str) -> Iterator[Body]:
    """The bodies in a file; an outer one comes before those in it."""
    for found in DECLARATION.finditer(text):
        head = outside_brackets(text[found.start():found.start() + 6000]).partition("{")[0]
        # A requirement of a protocol has no body.
        if "\n\n" in head or DECLARATION.search(head, len(found[0])):
            continue
        start = PARAMETERS.match(text, found.start() + len(head) + 1).end()
        if text[start:start + 1] == "\n":
            end = text.find(f"\n{found['indent']}}}", start)
        else:
            end = text.rfind("}", start, text.find("\n", start))
        # With an opaque result, each case could return another type.
        if not ACCESSOR.match(text, start) and not re.search(r"\bsome\b", head):
            yield Body(path, start, end, has_result="->" in head or not found["function"])


def statements(body: Body, text: str) -> str:
    """Adds the `return` that a body of one expression may omit, but a case of a `switch` may not."""
    code = COMMENT.sub("", text).strip()
    outline = outside_brackets(code)
    # Only a `return` in a statement's braces counts, and not one in a closure.
    has_statement = re.search(r"^ *(if|guard|switch|do|while|for)\b", outline, re.MULTILINE)
    if body.has_result and not re.search(r"\breturn\b", code if has_statement else outline):
        return f"return {code}"
    return text if code else "()"


class Switches:
    """The bugs that can be switched, each under its index in the list of all bugs."""

    def __init__(self, texts: dict[str, str], bugs: list[tuple[str, list[Edit]]]) -> None:
        """Takes the text of each file, and for each bug its module and its edits."""
        self.texts = texts
        self.bugs: dict[int, tuple[str, dict[Body, list[Edit]]]] = {}
        for number, (module, edits) in enumerate(bugs):
            changed = defaultdict(list)
            for edit in edits:
                around = (
                    body for body in bodies(edit.path, texts[edit.path]) if body.start <= edit.start and edit.end <= body.end)
                changed[next(around, None)].append(edit)
            if None not in changed:
                self.bugs[number] = module, changed

    def files(self) -> dict[str, str]:
        """The new text of each file that changes."""
        cases: dict[tuple[str, Body], str] = defaultdict(str)
        for number, (module, changed) in self.bugs.items():
            for body, edits in changed.items():
                text = edited(self.texts[body.path][body.start:body.end], edits, body.start)
                cases[module, body] += f"case {number}: // planted\n{statements(body, text)}\n"
        switches: dict[str, list[Edit]] = defaultdict(list)
        selectors = {}
        for (module, body), text in cases.items():
            original = statements(body, self.texts[body.path][body.start:body.end])
            switch = f"\nswitch plantedBug {{\n{text}default: // planted\n{original}\n}}\n"
            switches[body.path].append(Edit(body.path, body.start, body.end, switch))
            folder = body.path[:body.path.index(f"/{module}/")]
            selectors[os.path.join(folder, module, "PlantedBug.swift")] = (
                "import Glibc\n@usableFromInline\n"
                f'let plantedBug: Int = unsafe getenv("{VARIABLE}").map {{ Int(unsafe atoi($0)) }} ?? -1\n')
        return selectors | {path: edited(self.texts[path], edits) for path, edits in switches.items()}

    def remove_refused(self, output: str) -> bool:
        """Removes the bugs that the compiler's output blames, and returns whether there were any."""
        files = self.files()
        refused = set()
        for path, line in re.findall(r"/copy/(Sources/\S+):(\d+):\d+: error: ", output):
            before = CASE.findall("\n".join(files.get(path, "").split("\n")[:int(line)]))
            # An error in or after the original body is blamed on the last bug of that function.
            refused.update([int(number) for number in before if number][-1:])
        for number in refused:
            del self.bugs[number]
        return bool(refused)
