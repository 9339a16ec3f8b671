#!/usr/bin/env python3
"""Puts bugs into a copy of the sources, one at a time, and names those that no test notices.

The bugs are the rules beside this file (MODULE.txt), or with --random changes of one operator,
condition or statement that nobody chose. Each is judged by the tests of its own module. README.md
says how a rule is written.

Exit status: 0 if every bug is caught, 1 if one survives or is undecided or a rule does not fit, 64 for
a usage error.
"""

import argparse
import glob
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter

from order import Suite
from switches import VARIABLE, Edit, Switches, edited

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.join(HERE, "../../..")

# The tokens that the compiler sees: strings, words and signs. Comments are left out later.
TOKEN = re.compile(r'//[^\n]*|"(?:\\.|[^"\\\n])*"|\w+|[^\w\s]')

# The tests of Raft are several targets.
ALGORITHM_TESTS = "Raft(Election|Leadership|Log)Tests"

# Without optimization, the tests of these modules take so long that their bugs would stay undecided.
SIMULATIONS = {"RaftSimulation", "RaftExploration", "Members"}

FAILURE = re.compile(r'Test "(.*)" recorded an issue')


class Misfit(Exception):
    """A rule whose text is not exactly once in the sources."""


class Timeout(Exception):
    """A command that has neither ended nor reported a failure in its time, and so proves nothing."""

    def __init__(self, limit, said):
        ended = re.findall(r'Test (".*") passed after', said)
        running = [test for test in re.findall(r'Test (".*") started', said) if test not in ended]
        names = running[:3] + ["..."] * (len(running) > 3)
        super().__init__(f"still running after {limit:.0f} s" + (f": {', '.join(names)}" if names else ""))


class Source:
    """A source file, and the places of its tokens."""

    def __init__(self, path):
        self.path = path
        with open(os.path.join(TOP, path), encoding="utf-8") as file:
            self.text = file.read()
        self.tokens = [found for found in TOKEN.finditer(self.text) if not found[0].startswith("//")]
        # The tokens as one text, in which a search cannot begin or end in the middle of a token.
        self.words = joined(found[0] for found in self.tokens)

    def span(self, text):
        """The beginning and the end of a text in this file."""
        words = joined(token for token in TOKEN.findall(text) if not token.startswith("//"))
        first = self.words[:self.words.index(words)].count("\0")
        last = first + words.count("\0") - 2
        return self.tokens[first].start(), self.tokens[last].end()


def joined(tokens):
    return "\0" + "".join(token + "\0" for token in tokens)


class Bug:
    """A planted bug: a sentence that describes it, and its edits of the sources."""

    def __init__(self, module, sentence, edits, tests=()):
        self.module = module
        self.sentence = sentence
        self.edits = edits
        self.paths = sorted({edit.path for edit in edits})
        self.modules = {module, *(re.sub(r"Tests.*", "", name) for name in tests)}
        # Patterns of tests, which begin with those of the module if it has any.
        self.tests = list(tests)
        if module == "Raft":
            self.tests.insert(0, ALGORITHM_TESTS)
        elif has_tests(module):
            self.tests.insert(0, f"{module}Tests")


def has_tests(module):
    return bool(glob.glob(os.path.join(TOP, "Tests/*", f"{module}Tests")))


def sources(module):
    listed = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", f"Sources/{module}/*.swift",
         f"Sources/*/{module}/*.swift"],
        cwd=TOP, check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    return [Source(path) for path in sorted(listed) if os.path.exists(os.path.join(TOP, path))]


# Rules ---------------------------------------------------------------------------------------------


def rules(module):
    """The rules of a module: for each the sentence, the replacements, and further tests that have to run."""
    with open(os.path.join(HERE, f"{module}.txt"), encoding="utf-8") as file:
        for paragraph in re.split(r"\n\n+", file.read().strip()):
            sentence, *lines = paragraph.split("\n")
            tests = [line[7:] for line in lines if line.startswith("tests: ")]
            yield sentence, replacements(line for line in lines if line[:1] in "-+"), tests


def replacements(lines):
    """Pairs of an old and a new text; a removed line after an added line begins the next pair."""
    pairs = []
    previous = "+"
    for line in lines:
        if line[0] == "-" and previous == "+":
            pairs.append(([], []))
        pairs[-1][line[0] == "+"].append(line[2:])
        previous = line[0]
    return [("\n".join(old), "\n".join(new)) for old, new in pairs]


def planted(module):
    """The rules of a module as bugs; for a rule that does not fit, the reason."""
    files = sources(module)
    for sentence, pairs, tests in rules(module):
        try:
            yield Bug(module, sentence, replaced(files, pairs), tests)
        except Misfit as misfit:
            yield f"{module}: {sentence}: {misfit}"


def replaced(files, pairs):
    """The edits that replace each old text by the new one."""
    edits = []
    for old, new in pairs:
        words = joined(token for token in TOKEN.findall(old) if not token.startswith("//"))
        count = sum(file.words.count(words) for file in files)
        if count != 1:
            raise Misfit(f"{count} places have “{old.strip()}”")
        file = next(file for file in files if words in file.words)
        start, end = file.span(old)
        # A rule may quote the head of a function, and still change only the body.
        head = len(os.path.commonprefix([file.text[start:end], new]))
        tail = len(os.path.commonprefix([file.text[start + head:end][::-1], new[head:][::-1]]))
        edits.append(Edit(file.path, start + head, end - tail, new[head:len(new) - tail]))
    return edits


# Random changes ------------------------------------------------------------------------------------

SWAPS = {
    "<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "==", "&&": "||", "||": "&&",
    "+": "-", "-": "+", "+=": "-=", "-=": "+=", "true": "false", "false": "true", "min": "max",
    "max": "min", "first": "last", "last": "first",
}
OPERATOR = re.compile(
    r"(?<= )(<=?|>=?|[=!]=|&&|\|\||[+-]=?)(?= )|\b(true|false)\b|\b(min|max)(?=\()"
    # The only element that equals something is the first one, and the last one too.
    r"|(?<=\.)(first|last)\b(?!\(where: \{[^}]*==)")
CONDITION = re.compile(r"^ *(?:guard|if|while) (?!let |var |case |#)([^,{]+?)(?= else \{| \{)")
# A call or an assignment on a line of its own.
STATEMENT = re.compile(r"^ +(?!return|let|var|case|throw)(?:[a-z][\w.]*(?:\[[^]]*\])?\??(?: [-+]?= [^{]*[\w)\]]|\([^{]*\)))$")


def changes(file):
    """Each way to change one place of a file: the number of the line, and the changed line."""
    lines = file.text.split("\n")
    for number, line in enumerate(lines):
        if re.match(r' *(//|@|import|precondition)|.*"', line):
            continue
        for found in OPERATOR.finditer(line):
            other = SWAPS[found[0]]
            # Nobody can notice a microsecond on the real clock.
            if ".now" in line and found[0][0] in "<>":
                other = "<" if found[0][0] == ">" else ">"
            yield number, line[:found.start()] + other + line[found.end():]
        if found := CONDITION.match(line):
            yield number, f"{line[:found.start(1)]}!({found[1]}){line[found.end(1):]}"
        if STATEMENT.match(line) and re.search(r"[{};)\w]$|^$", lines[number - 1]):
            yield number, ""


def mutations(module, chance):
    """All changes of a module, in random order."""
    found = [(file, *change) for file in sources(module) for change in changes(file)]
    chance.shuffle(found)
    return (changed(module, *change) for change in found)


def changed(module, file, number, line):
    lines = file.text.split("\n")
    sentence = f"{file.path}:{number + 1}: {lines[number].strip()}  →  {line.strip() or 'nothing'}"
    start = sum(len(earlier) + 1 for earlier in lines[:number])
    return Bug(module, sentence, [Edit(file.path, start, start + len(lines[number]), line)])


# The copy ------------------------------------------------------------------------------------------


class Copy:
    """A copy of the project as it is now, which is built again and again."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.folder = os.path.join(scratch, "copy")
        self.built = os.path.join(scratch, "build")
        listed = subprocess.run(
            ["git", "ls-files", "--cached", "--others", "--exclude-standard", "Package.swift", "Sources", "Tests"],
            cwd=TOP, check=True, stdout=subprocess.PIPE, text=True).stdout.split("\n")
        self.files = {}
        for path in listed:
            if os.path.isfile(os.path.join(TOP, path)):
                with open(os.path.join(TOP, path), "rb") as file:
                    self.files[path] = file.read()

    def text(self, path):
        return self.files[path].decode()

    def plant(self, changed):
        """Makes the copy the project with these changed files; a file that is right already keeps its date."""
        files = self.files | {path: text.encode() for path, text in changed.items()}
        for folder, _, names in os.walk(self.folder):
            for name in names:
                if os.path.relpath(os.path.join(folder, name), self.folder) not in files:
                    os.remove(os.path.join(folder, name))
        for path, content in files.items():
            self.write(path, content)

    def write(self, path, content):
        target = os.path.join(self.folder, path)
        os.makedirs(os.path.dirname(target), exist_ok=True)
        if os.path.exists(target):
            with open(target, "rb") as file:
                if file.read() == content:
                    return
        with open(target, "wb") as file:
            file.write(content)

    def run(self, limit, *words, **variables):
        """Runs a command until it ends, a test fails or the time is up; then kills everything that is left."""
        environment = dict(os.environ, RAFT_LONG_TESTS="1", **variables)
        log = os.path.join(self.scratch, "swift.log")
        with open(log, "wb") as output, open(log, encoding="utf-8", errors="replace") as reader:
            process = subprocess.Popen(
                words, cwd=self.folder, env=environment, stdout=output, stderr=subprocess.STDOUT, start_new_session=True)
            said, end = "", time.monotonic() + limit
            while (status := process.poll()) is None and not FAILURE.search(said) and time.monotonic() < end:
                time.sleep(0.2)
                said += reader.read()
            # The programs that a test starts may have process groups of their own, but stay in the session.
            subprocess.run(["pkill", "-KILL", "--session", str(process.pid)], check=False)
            process.wait()
            said += reader.read()
            if status is None and not FAILURE.search(said):
                raise Timeout(limit, said)
            return 1 if status is None else status, said

    def build(self, modules):
        """The compiler's errors; `None` if the modules and their tests build."""
        status, said = self.run(
            3600, "swift", "build", "--build-tests", "-debug-info-format", "none", "--scratch-path", self.built,
            RAFT_ONLY=",".join(sorted(modules)))
        return None if status == 0 else "\n".join(re.findall(r"^\S.*error: .*$", said, re.M)) or said[-500:]

    def test(self, options, limit, switch=-1):
        """The first failure among the tests that the options select; `None` if they pass."""
        # `swift test` would plan the build again, which takes longer than most of the tests.
        program = os.path.join(self.built, "debug/raftPackageTests.xctest")
        status, said = self.run(limit, program, "--testing-library", "swift-testing", *options, **{VARIABLE: str(switch)})
        if re.search(r"Test run with 0 tests|No matching test", said):
            sys.exit(f"{' '.join(options)} runs no test")
        failed = FAILURE.findall(said)
        others = re.findall(r"Fatal error: .*", said)
        return None if status == 0 else (failed or others or ["it fails"])[0]


class Judge:
    """Finds the test that catches each bug, and keeps the score."""

    def __init__(self, copy, asked):
        self.copy = copy
        self.asked = asked
        # The tests that the first pattern of a bug selects.
        self.suites = {}
        self.tried = Counter()
        self.caught = Counter()
        self.undecided = Counter()
        self.earlier = ""
        if asked.results and os.path.exists(asked.results):
            with open(asked.results, encoding="utf-8") as file:
                self.earlier = file.read()

    def was_caught(self, bug):
        return f"caught\t{bug.module}\t{bug.sentence}\t" in self.earlier

    def check_without_bug(self, bug):
        """Makes sure that a bug's first tests pass in the last build, and times them."""
        events = os.path.join(self.copy.scratch, "events.jsonl")
        options = ["--filter", f"^{bug.tests[0]}", "--no-parallel", "--event-stream-output-path", events]
        if failed := self.copy.test(options, 3600):
            sys.exit(f"{bug.module} fails without any bug: {failed}")
        self.suites[bug.tests[0]] = Suite(events)

    def test(self, bug, switch=-1):
        suite = self.suites[bug.tests[0]]
        limit = self.asked.timeout or 3 * suite.seconds + 30 + (600 if len(bug.tests) > 1 else 0)
        related, quick, slow = suite.stages(f"{bug.sentence} {' '.join(map(os.path.basename, bug.paths))}")
        stages = ("|".join(f"^{pattern}" for pattern in stage) for stage in (related, quick, bug.tests[1:], slow) if stage)
        verdict, reason = "SURVIVES", ""
        for stage in stages:
            try:
                if failure := self.copy.test(["--filter", stage], limit, switch):
                    verdict, reason = "caught", failure
                    break
            except Timeout as timeout:
                # A later stage may still catch the bug.
                verdict, reason = "UNDECIDED", reason or str(timeout)
        self.record(bug, verdict, reason)

    def record(self, bug, verdict, reason=""):
        self.tried[bug.module] += 1
        self.caught[bug.module] += verdict == "caught"
        self.undecided[bug.module] += verdict == "UNDECIDED"
        line = f"{verdict}\t{bug.module}\t{bug.sentence}\t{reason}"
        if verdict != "caught" or self.asked.random:
            print(line.replace("\t", "  "), flush=True)
        if self.asked.results:
            with open(self.asked.results, "a", encoding="utf-8") as file:
                print(line, file=file)

    def try_in_one_build(self, bugs):
        """Tries the bugs that can be switched on at run time, and returns the others."""
        texts = {path: self.copy.text(path) for bug in bugs for path in bug.paths}
        switches = Switches(texts, [(bug.module, bug.edits) for bug in bugs])
        while switches.bugs:
            self.copy.plant(switches.files())
            errors = self.copy.build({module for number in switches.bugs for module in bugs[number].modules})
            if not errors:
                break
            if not switches.remove_refused(errors):
                sys.exit(f"the copy does not build: {errors}")
        # A bug that is caught already stays in the build, so that a run can continue without compiling.
        for number, bug in enumerate(bugs):
            if number in switches.bugs and not self.was_caught(bug):
                if bug.tests[0] not in self.suites:
                    self.check_without_bug(bug)
                self.test(bug, switch=number)
        return [bug for number, bug in enumerate(bugs) if number not in switches.bugs and not self.was_caught(bug)]

    def try_in_own_build(self, bug):
        if bug.tests[0] not in self.suites:
            self.copy.plant({})
            if errors := self.copy.build(bug.modules):
                sys.exit(f"{bug.module} does not build: {errors}")
            self.check_without_bug(bug)
        self.copy.plant({
            path: edited(self.copy.text(path), [edit for edit in bug.edits if edit.path == path]) for path in bug.paths})
        if not (errors := self.copy.build(bug.modules)):
            self.test(bug)
        elif not self.asked.random:
            print(f"does not compile: {errors}")
            self.record(bug, "SURVIVES")


# The command ---------------------------------------------------------------------------------------


def arguments():
    known = sorted(name.removesuffix(".txt") for name in os.listdir(HERE) if name.endswith(".txt"))
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("modules", nargs="*", metavar="MODULE", help="only these modules")
    parser.add_argument("--check", action="store_true", help="only see whether each rule fits the sources")
    parser.add_argument("--random", action="store_true", help="random changes in place of the rules")
    parser.add_argument("--with", dest="words", default="", metavar="WORDS", help="only rules that say this")
    parser.add_argument("--count", type=int, metavar="N", help="at most N bugs of each module, none that needs real clusters (random: 20)")
    parser.add_argument("--seed", type=int, default=int(time.time()), help="decides which; printed")
    parser.add_argument("--results", metavar="FILE", help="add a line for each bug to FILE, and skip those caught there")
    parser.add_argument("--timeout", type=int, metavar="SECONDS", help="how long a run of tests may take before its bug is undecided")
    parser.add_argument("--scratch", default=os.path.join(TOP, ".build-mutants"), metavar="DIR")
    asked = parser.parse_args()
    for module in asked.modules:
        if module not in known and not has_tests(module):
            parser.exit(64, f"run.py: {module} has no tests\n")
    asked.modules = asked.modules or known
    return asked


def chosen(module, asked, chance):
    """The rules of a module to try."""
    bugs = [bug for bug in planted(module) if isinstance(bug, Bug) and asked.words in bug.sentence]
    if asked.count:
        bugs = [bug for bug in bugs if "EndToEnd" not in bug.modules]
        bugs = chance.sample(bugs, min(asked.count, len(bugs)))
    # Neighbours in this order mostly need the same modules and files compiled.
    return sorted(bugs, key=lambda bug: (len(bug.modules), sorted(bug.modules), bug.paths))


def examine(judge, asked, chance):
    if asked.random:
        for module in asked.modules:
            for bug in mutations(module, chance):
                judge.try_in_own_build(bug)
                if judge.tried[module] == (asked.count or 20):
                    break
    else:
        bugs = [bug for module in asked.modules for bug in chosen(module, asked, chance)]
        # All builds of a run are alike, because the time limits come from the first one.
        if any(bug.modules & SIMULATIONS for bug in bugs):
            os.environ.setdefault("RAFT_OPTIMIZE", "1")
        for bug in judge.try_in_one_build(bugs):
            judge.try_in_own_build(bug)


def main():
    asked = arguments()
    if not asked.random:
        misfits = [bug for module in asked.modules for bug in planted(module) if isinstance(bug, str)]
        print("\n".join(misfits) if misfits else "each rule fits one place")
        if misfits or asked.check:
            return 1 if misfits else 0
    if not shutil.which("swift"):
        sys.exit("swift is needed")
    print(f"--seed {asked.seed}", flush=True)
    chance = random.Random(asked.seed)
    judge = Judge(Copy(os.path.abspath(asked.scratch)), asked)
    # A test that is killed cannot remove its files.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as os.environ["TMPDIR"]:
        try:
            examine(judge, asked, chance)
        except Timeout as timeout:
            sys.exit(f"a build, or the tests without any bug: {timeout}")
    for module in asked.modules:
        undecided = f", {judge.undecided[module]} undecided" if judge.undecided[module] else ""
        print(f"{module}: {judge.caught[module]} of {judge.tried[module]} caught{undecided}")
    return 0 if judge.caught == judge.tried else 1


if __name__ == "__main__":
    sys.exit(main())
