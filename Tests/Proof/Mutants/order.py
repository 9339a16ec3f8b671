"""Decides in which order the tests judge a bug.

Most bugs are caught by one quick test, but all tests of a module can take minutes.
"""

import json
import re
from collections import Counter

RELATED_TESTS = 10
QUICK_SECONDS = 0.1


def stems(text: str) -> set[str]:
    return {word.lower()[:6] for word in re.findall(r"[A-Z]?[a-z]{3,}", text)}


class Suite:
    """The names and durations of tests that have run one after another."""

    def __init__(self, events: str) -> None:
        """Reads the event stream of Swift Testing from a file."""
        self.words: dict[str, set[str]] = {}
        self.durations: dict[str, float] = {}
        with open(events, encoding="utf-8") as file:
            for record in (json.loads(line)["payload"] for line in file):
                test = record.get("id") or record.get("testID")
                if record["kind"] == "function":
                    self.words[test] = stems(f"{record.get('displayName', '')} {test}")
                elif record["kind"] == "testStarted" and test in self.words:
                    self.durations[test] = -record["instant"]["absolute"]
                elif record["kind"] == "testEnded" and test in self.words:
                    self.durations[test] += record["instant"]["absolute"]
        self.seconds = sum(self.durations.values())
        self.frequency = Counter(word for words in self.words.values() for word in words)

    def stages(self, bug: str) -> list[list[str]]:
        """Patterns for the tests whose names share most with a bug's, for the quick tests, and for the rest."""
        words = stems(bug)

        def similarity(test: str) -> float:
            return sum(self.frequency[word] ** -0.5 for word in self.words[test] & words)

        tests = sorted(self.durations, key=similarity, reverse=True)
        related, others = tests[:RELATED_TESTS], tests[RELATED_TESTS:]
        quick = [test for test in others if self.durations[test] <= QUICK_SECONDS]
        slow = [test for test in others if self.durations[test] > QUICK_SECONDS]
        # An id ends with the test's place in its file, which a pattern does not need.
        return [[re.escape(test.rpartition("/")[0]) for test in stage] for stage in (related, quick, slow)]
