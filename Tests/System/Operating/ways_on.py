"""Reads what a page tells its reader to do after a block has failed, and does that on the stand-ins."""

import functools
import re
from dataclasses import dataclass

from risky_blocks import Block
from stand_ins import Machines, is_complete
from starting_points import files_before


@dataclass
class Failure:
    """A block that has failed, and whose cause is fixed by now."""

    block: Block
    machines: Machines
    call: str


def repeat_the_block(failure):
    failure.machines.paste(failure.block.text)


def continue_from_the_command(failure):
    steps = split(failure.block.text)
    position = next(position for position, calls in enumerate(calls_of_steps(failure.block, steps))
                    if failure.call in calls)
    failure.machines.paste("".join(steps[position:]))


@functools.cache
def calls_of_steps(block, steps):
    with Machines(files_before(block)) as machines:
        return [machines.paste(f"{step}\ntrue\n").calls for step in steps]


def split(text):
    """Splits a block into steps, each with its separator. What is in braces or parentheses stays together."""
    steps, step = [], ""
    parts = re.split(r"(&&\s*|\n)", text)
    for part, separator in zip(parts[::2], parts[1::2], strict=False):
        step += part + separator
        if not part.endswith("\\") and is_complete(f"{step}\ntrue\n"):
            steps.append(step)
            step = ""
    return tuple(steps)


def delete_the_copy_and_repeat(failure):
    failure.machines.paste("rm -rf rescue\n")
    repeat_the_block(failure)


# The words of a page, and what they mean. The first match counts.
ADVICE = [
    (r"delete the directory `rescue` after each attempt", delete_the_copy_and_repeat),
    (r"repeat the whole block|repeat th(at|is) step", repeat_the_block),
    (r"continue from the failed command", continue_from_the_command),
]


def ways_on(block):
    """Returns what the section, or else the page, advises. If neither says anything, every obvious way must be safe."""
    for text in block.advice, block.introduction:
        for words, way in ADVICE:
            if re.search(words, " ".join(text.split()), re.IGNORECASE):
                return [way]
    return [repeat_the_block, continue_from_the_command]
