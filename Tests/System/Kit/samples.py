"""Compares the output that a page of the manual shows with what a command really prints.

In the manual, a block marked `text` is a sample of output. A sample cannot match exactly, because another run has
another leader and other times. So both sides are reduced to their shape, and each line of the sample must occur in
the real output. A sample may leave lines out, and "..." stands for text that it leaves out.
"""

import re
import textwrap
from pathlib import Path

MANUAL = Path(__file__).resolve().parents[3] / "Sources/Manual.docc"

# Matches a heading or a whole code block, so that a comment in a block is not mistaken for a heading.
HEADING_OR_BLOCK = re.compile(r"^#+ ([^\n]*)$|^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)


def blocks(path):
    """Returns the code blocks of a page, each as its heading, its language and its text."""
    found, title = [], None
    for heading, language, text in HEADING_OR_BLOCK.findall(Path(path).read_text(encoding="utf-8")):
        if heading:
            title = heading
        else:
            found.append((title, language, textwrap.dedent(text)))
    return found


def shape(text):
    """Returns a text without what differs between runs: dates, durations, ids, numbers and spacing."""
    text = " ".join(text.split())
    text = re.sub(r"\b[A-Z][a-z]{2} \d\d (?=\d\d:)", "", text)
    text = re.sub(r"\b(at (most|least) )?[\d.]+ (µs|ms|s|min|h|d)\b( \d+ (s|min|h)\b)?", "0 s", text)
    text = re.sub(r"\b[0-9a-f]{8,}\b", "0", text)
    return re.sub(r"\d+(\.\d+)*", "0", text)


def differences(sample, printed):
    """Returns a report of the sample's lines that are missing from the printed text, or "" if there is none."""
    real = shape(printed)
    missing = [line for line in sample.splitlines() if not all(shape(part) in real for part in line.split("..."))]
    if not missing:
        return ""
    return "The manual shows:\n{}\nbut the output is:\n{}".format("\n".join(missing), printed)


def sample(page, section, holding=""):
    """Returns the only sample in a section of a page that contains the text `holding`."""
    found = [text for title, language, text in blocks(MANUAL / page)
             if title == section and language == "text" and holding in text]
    assert len(found) == 1, f"{page}, {section}: {len(found)} samples contain {holding!r}"
    return found[0]


def check_sample(page, section, printed, holding=""):
    """Fails unless the sample in a section of a page has the shape of the printed text."""
    report = differences(sample(page, section, holding), printed)
    assert not report, f"{page}, {section}: {report}"
