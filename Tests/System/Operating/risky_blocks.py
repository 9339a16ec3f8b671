"""Finds the risky blocks of the manual, with the variants that their sections describe."""

import functools
import re
import sys
from dataclasses import dataclass, replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Kit"))

import samples

# A new block is tested as soon as it has one of these words.
RISKY = re.compile(r"(?<![\w-])(keepalived|rm|mv|sed -i|reboot|kubectl scale|(stop|restart|reload|--now) raftd"
                   r"|leave|drain|undrain|pause|recover|vouch|import store|--without)\b")

# These sections delete only an invitation and old metrics, which must happen after a failure too.
HARMLESS = ("Invite with sudo", "Use node_exporter instead of the server")

SWITCH = "Replace keepalived in front of HAProxy"
WAY_BACK = "Go back to keepalived"
RESCUE = "Rescue the store from a surviving peer"

ORDINALS = ["first", "second", "third", "fourth", "fifth", "sixth", "seventh"]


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
    """Returns the risky blocks as the pages print them. One that ends with && is only a step of a variant."""
    found = []
    for page in [samples.MANUAL.parents[1] / "README.md", *sorted(samples.MANUAL.glob("*.md"))]:
        texts = sections(page)
        found += [Block(section, text, texts[section], next(iter(texts.values())))
                  for section, language, text in samples.blocks(page)
                  if language in ("sh", "") and RISKY.search(text) and section not in HARMLESS
                  and not text.startswith("#!") and not text.endswith("&&\n")]
    return found


def risky_blocks():
    return [variant for block in printed_blocks() for variant in (block, *variants_of(block))]


def variants_of(block):
    if block.section == SWITCH:
        return variants_of_the_switch(block)
    if block.section == WAY_BACK:
        return [replace(block, variants=("--force",), text=block.text.replace("raftctl leave web --undo && {", step))
                for step in code(block.advice) if step.endswith("--force && {")]
    if block.section == RESCUE:
        [step] = [step for step in code(sections(samples.MANUAL / "Recovery.md")["A replaced log"]) if "&&" in step]
        return [replace(block, variants=("a replaced log",), text=block.text.replace("(\n", f"{step} (\n"))]
    return []


def variants_of_the_switch(block):
    """Returns the block for each setup that the section describes, and for a combination of them."""
    edits = {"two servers": for_two_servers, "active/active": for_two_addresses, "use_vmac": for_an_early_stop,
             "--unit": for_an_early_stop}
    parts = re.split(r"^(?:- )?\*\*((?:With|For) .*?)\*\*", block.advice, flags=re.MULTILINE)
    descriptions = {}
    for title, text in zip(parts[1::2], parts[2::2], strict=True):
        names = [name for name in edits if name in title]
        assert names, f"this test does not know the setup {title!r}"
        descriptions |= dict.fromkeys(names, text)
    variants = []
    # The second cluster comes first, because the other changes apply to its `init` too.
    for names in *((name,) for name in edits), ("active/active", "use_vmac", "two servers"):
        text = block.text
        for name in names:
            text = edits[name](text, descriptions[name])
        variants.append(replace(block, text=text, variants=names))
    return variants


def for_two_servers(text, description):
    machines, *left_out = [part for part in code(description) if " " in part and part.startswith(("db1", "ssh"))]
    lines = text.replace("db1 db2 db3", machines).splitlines(keepends=True)
    return "".join(line for line in lines if line.strip() not in left_out)


def for_two_addresses(text, description):
    for step in code(description):
        if step.startswith("raftctl init"):
            text = re.sub(r"raftctl init .*\n", rf"\g<0>{step}\n", text)
        elif step.startswith("raftctl invite"):
            text = text.replace("raftctl wait --ready", step)
    return text


def for_an_early_stop(text, description):
    if swap := re.search(r"swap the (\w+) and (\w+) lines", description):
        lines, one, other = text.splitlines(keepends=True), *map(ORDINALS.index, swap.groups())
        lines[one], lines[other] = lines[other], lines[one]
        text = "".join(lines)
    [form] = [step.removesuffix(" &&") for step in code(description) if "raftctl init …" in step]
    return re.sub(r"raftctl init .*(?= &&)", lambda init: form.replace("raftctl init …", init[0]), text)


def code(text):
    """Returns the code blocks of a text, and the code within its sentences."""
    return [block.strip() or " ".join(span.split())
            for block, span in re.findall(r"```\w*\n(.*?)```|`([^`]+)`", text, re.DOTALL)]
