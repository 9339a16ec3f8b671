"""Reads the numbered steps with which the manual replaces keepalived and goes back to it."""

import functools
import re

from risky_blocks import SWITCH, WAY_BACK, samples, sections

TWO_SERVERS, ACTIVE_ACTIVE, UNIT = FEATURES = "two servers", "active/active", "--unit"

# The steps during which clients may have no service.
HAND_OVER_TO_RAFT = SWITCH, 3
HAND_OVER_TO_KEEPALIVED = WAY_BACK, 4


@functools.cache
def steps(section):
    """Returns the text of each step of a section under its number."""
    parts = re.split(r"^\*\*(\d+)\. ", sections(samples.MANUAL / "Keepalived.md")[section], flags=re.MULTILINE)
    found = dict(zip(map(int, parts[1::2]), parts[2::2], strict=True))
    assert found, f"{section} has no numbered steps"
    return found


def versions(section, number):
    """Returns the blocks of a step, each under the features that its label in italics names."""
    found = {}
    for before, block in re.findall(r"(.*?)```sh\n(.*?)```", steps(section)[number], re.DOTALL):
        label = "".join(re.findall(r"^\*(With .*?)\*", before, re.MULTILINE | re.DOTALL))
        features = tuple(feature for feature in FEATURES if feature in label)
        assert features not in found, f"{section}: step {number} has two versions for {features}"
        found[features] = block
    return found


def step(section, number, setup=()):
    """Returns the version of a step that fits most features of a setup, or "" if the setup has nothing to type."""
    blocks = versions(section, number)
    fitting = sorted((features for features in blocks if set(features) <= set(setup)), key=len)
    return blocks[fitting[-1]] if fitting else ""


def clusters(setup):
    return ["web", "web2"] if ACTIVE_ACTIVE in setup else ["web"]
