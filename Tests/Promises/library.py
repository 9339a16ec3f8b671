#!/usr/bin/env python3
"""Builds programs that use the libraries in a package elsewhere, and runs them.

usage: library.py RAFTCTL [DIR]
       library.py --build DIR    (only builds the programs, for a later run)

The programs are the examples of Raft.md and RaftPeer.md, and one that was written against the last release.
Their package depends on the last commit of this one by its git URL. It also depends on a package whose targets
have common names, and uses Observation.
"""

import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.realpath(os.path.join(HERE, "../.."))
sys.path.insert(0, os.path.join(HERE, "../System/Kit"))

from cluster import IDS, Cluster, check, wait

COMMON = ("CSystem", "HTTP", "JSON", "POSIX")

OTHER = f"""// swift-tools-version: 6.3
import PackageDescription
let names = {json.dumps(COMMON)}
let package = Package(
    name: "other", products: [.library(name: "Other", targets: names)], targets: names.map {{ .target(name: $0) }})
"""

OWN = """// swift-tools-version: 6.3
import PackageDescription
func program(_ name: String, _ settings: SwiftSetting...) -> Target {{
    .executableTarget(name: name, dependencies: [
        .product(name: "Raft", package: "raft"), .product(name: "RaftPeer", package: "raft"),
        .product(name: "Other", package: "other")], swiftSettings: settings)
}}
let package = Package(
    name: "programs",
    dependencies: [.package(url: "file://{url}", revision: "{commit}"), .package(path: "../other")],
    targets: {examples}.map {{ program($0, .treatAllWarnings(as: .error)) }}
        + {earlier}.map {{ program($0, .swiftLanguageMode(.v5)) }})
"""

# The source of the program that was written against the last release, by its name.
EARLIER = {f"release_{os.path.basename(os.path.dirname(path))}": path
           for path in sorted(glob.glob(f"{HERE}/*/program.swift"))}

NEIGHBOUR = "".join(f"import {name}\n" for name in COMMON) + """import Observation
import RaftPeer

@Observable final class Model { var term = Term(0) }
"""

WORK = "import RaftPeer\nfunc work(_ term: Term) async throws {}\n"

# What the page uses of swift-service-lifecycle and swift-log, so that the test needs no network.
LIFECYCLE = """
protocol Service: Sendable { func run() async throws }
func cancelWhenGracefulShutdown(_ operation: @Sendable @escaping () async throws -> Void) async rethrows {}
enum UnixSignal { case sigterm }
struct Logger {
    let label: String
    func info(_ message: String) {}
}
struct ServiceGroup {
    let services: [any Service], gracefulShutdownSignals: [UnixSignal], logger: Logger
    func run() async throws {}
}
"""


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def algorithm_example():
    """The example of Raft.md, and the line that the page says it prints."""
    page = read(f"{TOP}/Sources/Raft/Raft.docc/Raft.md")
    return re.search(r"```swift\n(import Raft\n.*?)```\s+It prints `(.*?)`", page, re.DOTALL).groups()


def examples():
    """The source of each example in the documentation, by the name of its program."""
    page = read(f"{TOP}/Sources/Peer/RaftPeer/RaftPeer.docc/RaftPeer.md")
    election, group, work, counter, jobs = re.findall(r"```swift\n(.*?)```", page, re.DOTALL)
    check(counter.count("\n") <= 30, "the counter has more than 30 lines")
    return {
        "algorithm": algorithm_example()[0],
        "counter": counter,
        "election": WORK + election,
        "group": WORK + re.sub("import (Logging|ServiceLifecycle)", "", group) + LIFECYCLE,
        "jobs": WORK + jobs,
        "work": WORK + work,
    }


def build(place):
    """Returns the directory with the programs."""
    # The last part of the URL is the name of the package.
    subprocess.run(["git", "clone", "--quiet", "--bare", TOP, f"{place}/raft.git"], check=True)
    commit = subprocess.check_output(["git", "-C", TOP, "rev-parse", "HEAD"], text=True).strip()
    write(f"{place}/other/Package.swift", OTHER)
    for name in COMMON:
        write(f"{place}/other/Sources/{name}/{name}.swift", f"public let is{name} = true\n")
    package = f"{place}/programs"
    sources = examples()
    write(f"{package}/Package.swift", OWN.format(
        url=f"{place}/raft.git", commit=commit, examples=json.dumps(list(sources)), earlier=json.dumps(list(EARLIER))))
    for name, source in sources.items():
        write(f"{package}/Sources/{name}/main.swift", source)
    write(f"{package}/Sources/counter/Neighbour.swift", NEIGHBOUR)
    for name, path in EARLIER.items():
        write(f"{package}/Sources/{name}/program.swift", read(path))
    subprocess.run(
        ["swift", "build", "--quiet", "-debug-info-format", "none", "--disable-dependency-cache",
         "--disable-index-store", "--package-path", package], check=True)
    return subprocess.check_output(["swift", "build", "--show-bin-path", "--package-path", package], text=True).strip()


def output_of(program):
    """Runs a program, which finds a cluster.json in its directory and gets that file's addresses as arguments."""
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster("", "", "demo", directory=directory, electionTimeoutMilliseconds=[1000, 2000])
        cluster.configure()
        return subprocess.check_output([program, *cluster.addresses.values()], cwd=directory, text=True, timeout=60)


def programs_print_their_lines(programs):
    expected = dict.fromkeys(EARLIER, "3 of 3 peers follow one leader in 1 term, and all have hello")
    expected["algorithm"] = algorithm_example()[1]
    for name, line in expected.items():
        output = output_of(f"{programs}/{name}")
        check(output == line + "\n", f"{name} prints: {output}")
        print(f"{name} prints its line")


class Counters(Cluster):
    """Three counters in place of raftd, which all print into one file."""

    def start_peer(self, id, *flags):
        with open(self.path("output"), "ab") as output:
            self.peers[id] = subprocess.Popen(
                ["stdbuf", "-oL", self.raftd, str(id)], cwd=self.directory, stdout=output, stderr=output)

    def counts(self):
        """The peer, the term and the count of each line."""
        lines = re.findall(r"^peer (\d), term (\d+): (\d+)\n", self.read("output"), re.MULTILINE)
        return [tuple(map(int, line)) for line in lines]

    def insist(self, *words):
        """Repeats a command of raftctl, which fails until a restarted peer has caught up."""
        wait(lambda: self.attempt(1, *words, "--timeout", "10s", stderr=subprocess.DEVNULL)[0] == 0, words, 60, 0.1)

    def next_counter(self, other_than=None):
        seen = len(self.counts())
        return wait(lambda: [line for line in self.counts()[seen:] if line[0] != other_than], "a count", 60)[0][0]


def counts_on(cluster):
    first = cluster.next_counter()
    cluster.kill(first)
    second = cluster.next_counter(other_than=first)
    cluster.start_peer(first)
    cluster.insist("transfer", "--to", str(first))
    wait(lambda: cluster.next_counter(other_than=second) == first, "the restarted peer counts")
    cluster.insist("drain", str(first))
    cluster.next_counter(other_than=first)
    _, terms, counts = zip(*cluster.counts())
    check(list(terms) == sorted(terms) and len(set(terms)) >= 4, f"the terms are {terms}")
    check(list(counts) == sorted(set(counts)), f"the counts are {counts}")


def answers_raftctl(cluster):
    cluster.insist("state")
    metrics = cluster.control("metrics", "--timeout", "20s")
    check(all(f'raft_term{{cluster="counter",peer="{id}"}}' in metrics for id in IDS), metrics)
    refused = cluster.attempt(1, "put", "a", "1", "--timeout", "20s", stderr=subprocess.STDOUT)
    check(refused[0] != 0 and "have no store: they run the library" in refused[1], refused)


def main():
    with tempfile.TemporaryDirectory() as place:
        if sys.argv[1] == "--build":
            built = build(place)
            os.makedirs(sys.argv[2], exist_ok=True)
            for name in ("algorithm", "counter", *EARLIER):
                shutil.copy(f"{built}/{name}", sys.argv[2])
            return
        raftctl = sys.argv[1]
        programs = os.path.abspath(sys.argv[2]) if sys.argv[2:] else build(place)
        programs_print_their_lines(programs)
        write(f"{place}/cluster.key", subprocess.check_output([raftctl, "keygen"], text=True))
        os.chmod(f"{place}/cluster.key", 0o600)
        with Counters(f"{programs}/counter", raftctl, "counter", keyFile=f"{place}/cluster.key",
                      electionTimeoutMilliseconds=[1000, 2000]) as cluster:
            for test in (counts_on, answers_raftctl):
                test(cluster)
                print(f"the counter {test.__name__.replace('_', ' ')}")


if __name__ == "__main__":
    main()
