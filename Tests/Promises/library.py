#!/usr/bin/env python3
"""Builds the examples of RaftPeer.md in a package elsewhere, and runs the counter in three processes.

usage: library.py RAFTCTL [COUNTER]
       library.py --build COUNTER    (only builds it, for a later run)

That package depends on the last commit of this one by its git URL. It also depends on a package whose targets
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
let package = Package(
    name: "counter",
    dependencies: [.package(url: "file://{url}", revision: "{commit}"), .package(path: "../other")],
    targets: [.executableTarget(name: "counter", dependencies: [
        .product(name: "RaftPeer", package: "raft"), .product(name: "Other", package: "other")])])
"""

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
struct Logger { let label: String }
struct ServiceGroup {
    let services: [any Service], gracefulShutdownSignals: [UnixSignal], logger: Logger
    func run() async throws {}
}
"""


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def build(place):
    """Returns the path of the program."""
    with open(f"{TOP}/Sources/Peer/RaftPeer/RaftPeer.docc/RaftPeer.md", encoding="utf-8") as file:
        election, group, program, jobs = re.findall(r"```swift\n(.*?)```", file.read(), re.DOTALL)
    check(program.count("\n") <= 30, "the counter has more than 30 lines")
    # The last part of the URL is the name of the package.
    subprocess.run(["git", "clone", "--quiet", "--bare", TOP, f"{place}/raft.git"], check=True)
    commit = subprocess.check_output(["git", "-C", TOP, "rev-parse", "HEAD"], text=True).strip()
    write(f"{place}/other/Package.swift", OTHER)
    for name in COMMON:
        write(f"{place}/other/Sources/{name}/{name}.swift", f"public let is{name} = true\n")
    write(f"{place}/counter/Package.swift", OWN.format(url=f"{place}/raft.git", commit=commit))
    write(f"{place}/counter/Sources/counter/main.swift", program)
    write(f"{place}/counter/Sources/counter/Neighbour.swift", NEIGHBOUR)
    subprocess.run(
        ["swift", "build", "--quiet", "-debug-info-format", "none", "--disable-dependency-cache",
         "--disable-index-store", "--package-path", f"{place}/counter", "--product", "counter"], check=True)
    built = f"{place}/counter/.build/debug"
    maps = [word for one in glob.glob(f"{built}/CRaft*.build/module.modulemap")
            for word in ("-Xcc", f"-fmodule-map-file={one}")]
    for example in (election, re.sub("import (Logging|ServiceLifecycle)", "", group) + LIFECYCLE, jobs):
        write(f"{place}/main.swift", WORK + example)
        subprocess.run(["swiftc", "-c", "-swift-version", "6", "-warnings-as-errors", "-I", f"{built}/Modules", *maps,
                        "main.swift"], cwd=place, check=True)
    return f"{built}/counter"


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
            shutil.copy(build(place), sys.argv[2])
            return
        program, raftctl = os.path.abspath(sys.argv[2]) if sys.argv[2:] else build(place), sys.argv[1]
        write(f"{place}/cluster.key", subprocess.check_output([raftctl, "keygen"], text=True))
        os.chmod(f"{place}/cluster.key", 0o600)
        with Counters(program, raftctl, "counter", keyFile=f"{place}/cluster.key",
                      electionTimeoutMilliseconds=[1000, 2000]) as cluster:
            for test in (counts_on, answers_raftctl):
                test(cluster)
                print(f"the counter {test.__name__.replace('_', ' ')}")


if __name__ == "__main__":
    main()
