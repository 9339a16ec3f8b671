"""Finds the risky blocks of the manual, with the variants that their sections describe."""

import functools
import re
import sys
from dataclasses import dataclass, replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Kit"))

import samples

# A new block is tested as soon as it has one of these words.
RISKY = re.compile(r"(?<![\w-])(rm|mv|sed -i|reboot|kubectl scale|(stop|restart|reload|--now) raftd"
                   r"|leave|drain|undrain|pause|recover|vouch|import store|--without)\b")

# These sections delete only old metrics, which must happen after a failure too, or a line of the demo's cluster.json,
# which git can restore.
HARMLESS = ("Use node_exporter instead of the server", "Skip the timeout")

RESCUE = "Rescue the store from a surviving peer"


@dataclass(frozen=True)
class Block:
    section: str
    text: str
    # The text of the block's section, and of the introduction of its page.
    advice: str
    introduction: str
    variants: tuple[str, ...] = ()

    @property
    def name(self):
        return ", ".join((self.section, *self.variants))


def sections(page):
    """Returns the text under each heading of a page, beginning with the introduction."""
    text = page.read_text(encoding="utf-8")
    headings = [found for found in samples.HEADING_OR_BLOCK.finditer(text) if found[1]]
    ends = [found.start() for found in headings[1:]] + [len(text)]
    return {found[1]: text[found.end():end] for found, end in zip(headings, ends, strict=True)}


@functools.cache
def printed_blocks():
    """Returns the risky blocks as the pages print them, except those in which raftctl takes all steps itself."""
    found = []
    for page in [samples.MANUAL.parents[1] / "README.md", *sorted(samples.MANUAL.glob("*.md"))]:
        texts = sections(page)
        found += [Block(section, text, texts[section], next(iter(texts.values())))
                  for section, language, text in samples.blocks(page)
                  if language in ("sh", "") and RISKY.search(text) and not text.startswith("#!")
                  and section not in HARMLESS and "--everywhere" not in text]
    return found


def risky_blocks():
    return [variant for block in printed_blocks() for variant in (block, *variants_of(block))]


def variants_of(block):
    if block.section == RESCUE:
        [step] = [step for step in code(sections(samples.MANUAL / "Recovery.md")["A replaced log"]) if "&&" in step]
        return [replace(block, variants=("a replaced log",), text=block.text.replace("(\n", f"{step} (\n"))]
    return []


def code(text):
    """Returns the code blocks of a text, and the code within its sentences."""
    return [block.strip() or " ".join(span.split())
            for block, span in re.findall(r"```\w*\n(.*?)```|`([^`]+)`", text, re.DOTALL)]
