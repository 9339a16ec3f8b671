#!/usr/bin/env python3
"""Checks the models with Spin: with all rules, and without each one.

usage: run.py [--large] [MODEL ...]

With all rules, a model must pass an exhaustive search and reach its goals. The table of README.md says for each rule
whether the model needs it. Without such a rule, the model must have a counterexample; without another, it must pass.

--large searches within larger bounds instead, with all rules. That takes a minute and 400 MB.
"""

import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent

# Compiling takes longer than most searches. So one verifier serves all rules, and reads WITHOUT when it starts.
SWITCH = """
#include <stdlib.h>
static int without;
__attribute__((constructor)) static void choose(void) { without = atoi(getenv("WITHOUT")); }
"""

# The goal that no model reaches.
CONTROL = "the control"

# The models, each with the defines of its larger searches.
MODELS = {
    "members": ["TERMS=4", "IDS=4", "IDS=5 TERMS=1"],
    "log": ["TERMS=3 ENTRIES=1"],
    "rivals": ["TERMS=5 RECORDS=7", "PEERS=4 RECORDS=3"],
    "back": ["ENTRIES=2"],
    "unsaved": ["TERMS=3"],
    "recovery": ["TERMS=2"],
}


class Failure(Exception):
    """A model, or a tool, does not behave as declared."""


@dataclass(frozen=True)
class Search:
    has_counterexample: bool
    states: int
    missed_goals: list[str]


def rules_of(model: str) -> dict[str, int]:
    """The bit of each rule that a model or its headers define."""
    source = (HERE / f"{model}.pml").read_text(encoding="utf-8")
    for header in re.findall(r'^#include "(.*)"', source, re.MULTILINE):
        source += (HERE / header).read_text(encoding="utf-8")
    return {name: int(bit) for name, bit in re.findall(r"^#define (\w+) (\d+) +/\* Rule:", source, re.MULTILINE)}


def needs_of(model: str) -> dict[str, bool]:
    """Whether a model needs each rule that it has a step for, by the table of README.md."""
    lines = (HERE / "README.md").read_text(encoding="utf-8").splitlines()
    rows = [[cell.strip(" `") for cell in line.split("|")[1:-1]] for line in lines if line.startswith("|")]
    column = next(row for row in rows if row[0] == "rule").index(model)
    rules = rules_of(model)
    cells = {row[0]: row[column] for row in rows if row[0] in rules}
    for rule in rules:
        if cells.get(rule) not in ("needed", "no", ""):
            raise Failure(f'README.md must have "needed", "no" or an empty cell for {rule}')
    return {rule: cell == "needed" for rule, cell in cells.items() if cell}


def run(command: list[str], place: Path, environment: dict[str, str] | None = None) -> str:
    done = subprocess.run(command, cwd=place, env=environment, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def build(model: str, bounds: str, place: Path) -> None:
    defines = [f"-D{define}" for define in bounds.split()]
    # Without -o3, Spin merges statements, and counts the merged ones as executed.
    run(["spin", "-o3", "-DWITHOUT=c_expr{without}", *defines, "-a", f"{model}.pml"], place)
    # All steps use global variables, so partial order reduction would only cost time.
    run(["cc", "-O1", "-w", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", "-include", "switch.h", "-o", "pan", "pan.c"], place)


def search(place: Path, without: int = 0, hash_bits: int = 20) -> Search:
    output = run(["./pan", f"-w{hash_bits}"], place, {"WITHOUT": str(without)})
    states = re.search(r"(\d+) states, stored", output)
    # The verifier reports a bad index as an assertion, and exits with 0 even after an incomplete search.
    is_broken = "assertion violated" in output and "invalid array index" not in output
    is_complete = "errors: 0" in output and not re.search("not completed|too small|out of memory", output)
    if not states or not (is_broken or is_complete):
        raise Failure(f"the search has no result:\n{output}")
    goals = output.partition("unreached in proctype goals")[2]
    return Search(is_broken, int(states[1]), re.findall(r"printf\('(.*)'\)", goals))


def prove(place: Path, hash_bits: int = 20) -> int:
    """Searches with all rules, and returns the number of states."""
    result = search(place, hash_bits=hash_bits)
    if result.has_counterexample:
        raise Failure("it has a counterexample with all rules")
    if CONTROL not in result.missed_goals:
        raise Failure("the verifier does not list the goals that it missed")
    if missed := [goal for goal in result.missed_goals if goal != CONTROL]:
        raise Failure(f"it never reaches: {'; '.join(missed)}")
    return result.states


def check(model: str, place: Path) -> None:
    rules, needs = rules_of(model), needs_of(model)
    build(model, "", place)
    states = prove(place)
    for rule, is_needed in needs.items():
        if search(place, rules[rule]).has_counterexample != is_needed:
            raise Failure(f"it has {'no' if is_needed else 'a'} counterexample without {rule}; README.md disagrees")
    print(f"{model}: {states:,} states; it needs {sum(needs.values())} of {len(needs)} rules", flush=True)


def check_large(model: str, place: Path) -> None:
    for bounds in MODELS[model]:
        build(model, bounds, place)
        print(f"{model} with {bounds}: {prove(place, hash_bits=24):,} states", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description="Checks the models with Spin.")
    parser.add_argument("--large", action="store_true", help="search within larger bounds, with all rules")
    parser.add_argument("models", nargs="*", metavar="MODEL", help=f"{', '.join(MODELS)}; all by default")
    arguments = parser.parse_args()
    for model in arguments.models:
        if model not in MODELS:
            parser.error(f"there is no model {model}")
    for program in ("spin", "cc"):
        if not shutil.which(program):
            sys.exit(f"{program} is needed: install the packages spin and gcc")
    with tempfile.TemporaryDirectory() as folder:
        place = Path(folder)
        shutil.copytree(HERE, place, dirs_exist_ok=True)
        (place / "switch.h").write_text(SWITCH, encoding="utf-8")
        for model in arguments.models or MODELS:
            try:
                (check_large if arguments.large else check)(model, place)
            except Failure as failure:
                sys.exit(f"{model}: {failure}")


if __name__ == "__main__":
    main()
