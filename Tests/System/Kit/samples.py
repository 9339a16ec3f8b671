"""Compares the output that a page of the manual shows with what a command really prints.

In the manual, a block marked `text` is a sample of output. A sample cannot match exactly, because another run has
another leader and other times. So both sides are reduced to their shape, and each line of the sample must occur in
the real output. A sample may leave lines out, and "..." stands for text that it leaves out.

`python3 -m doctest samples.py` runs the examples in this file.
"""

import re
import textwrap
from pathlib import Path

MANUAL = Path(__file__).resolve().parents[3] / "Sources/Manual.docc"

# Matches a heading or a whole code block, so that a comment in a block is not mistaken for a heading.
HEADING_OR_BLOCK = re.compile(r"^#+ ([^\n]*)$|^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)

# The numbers that are the same in every run, because they say how the cluster is doing.
COUNT = re.compile(r"""(
    \b\d+\ of\ (?:the\ )?\d+                    # 2 of 3 peers agree
  | \b\d+\ (?:more\ )?(?:peers?|keys?|had)\b    # can lose 1 more peer; wrote 1 key; 2 had the same value
  | (?:status[\ =]|HTTP/1\.1\ )\d+              # an exit status, or the status of a response
  | (?<=\}\ )\d+                                # the value of a metric
)""", re.VERBOSE)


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
    """Returns a text without what differs between runs: dates, durations, ids, terms and spacing."""
    text = " ".join(text.split())
    text = re.sub(r"\b[A-Z][a-z]{2} \d\d (?=\d\d:)", "", text)
    text = re.sub(r"\b(at (most|least) )?[\d.]+ (µs|ms|s|min|h|d)\b( \d+ (s|min|h)\b)?", "0 s", text)
    text = re.sub(r"\b[0-9a-f]{8,}\b", "0", text)
    # Every second part is a count.
    return "".join(part if position % 2 else re.sub(r"\d+(\.\d+)*", "0", part)
                   for position, part in enumerate(COUNT.split(text)))


def differences(sample, printed):
    """Returns a report of the sample's lines that are missing from the printed text, or "" if there is none.

    >>> differences("db1 leads term 3; 3 of 3 peers agree", "db2 leads term 17; 3 of 3 peers agree")
    ''
    >>> [bool(differences(sample, printed)) for sample, printed in [
    ...     ("3 of 3 peers agree", "0 of 3 peers agree"),
    ...     ("can lose 1 more peer", "can lose 2 more peers"),
    ...     ("wrote 2 keys", "wrote 0 keys"),
    ...     ("exited with status 22", "exited with status 7"),
    ...     ("HTTP/1.1 200", "HTTP/1.1 503"),
    ...     ('raft_healthy{cluster="web"} 1', 'raft_healthy{cluster="web"} 0')]]
    [True, True, True, True, True, True]
    """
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
