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
    enum Level: String { case info }
    func log(level: Level, _ message: String) {}
}
struct ServiceGroup {
    let services: [any Service], gracefulShutdownSignals: [UnixSignal], logger: Logger
    func run() async throws {}
}
"""

# Runs the page's test as a program, because a test target takes longer to build.
RUN_TESTS = "import Testing\nawait Testing.__swiftPMEntryPoint(passing: .init()) as Never\n"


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
    """The files of each example in the documentation, by the name of its program."""
    page = read(f"{TOP}/Sources/Peer/RaftPeer/RaftPeer.docc/RaftPeer.md")
    election, group, jobs, scheduler, test = re.findall(r"```swift\n(.*?)```", page, re.DOTALL)
    test_on_free_ports = re.sub(r'"127.0.0.1:710(\d)"', r"CommandLine.arguments[\1]", test)
    return {
        "algorithm": {"main": algorithm_example()[0]},
        "election": {"main": WORK + election},
        "group": {"main": WORK + re.sub("import (Logging|ServiceLifecycle)", "", group) + LIFECYCLE},
        "scheduler": {"main": scheduler, "Jobs": jobs, "Neighbour": NEIGHBOUR},
        "trio": {"main": RUN_TESTS, "Jobs": jobs, "Test": test_on_free_ports},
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
    for name, files in sources.items():
        for file, source in files.items():
            write(f"{package}/Sources/{name}/{file}.swift", source)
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
    # The program fails unless it finds a test, and that test passes.
    output_of(f"{programs}/trio")


class Schedulers(Cluster):
    """Three schedulers in place of raftd, which all print into one file."""

    def start_peer(self, id, *flags):
        # Five long jobs fill the log enough for a snapshot. After a restart, short ones save time.
        text = "hello" if id in self.peers else "x" * 120_000
        with open(self.path("output"), "ab") as output:
            self.peers[id] = subprocess.Popen([self.raftd, str(id), text], cwd=self.directory, stdout=output, stderr=output)

    def runs(self):
        """The peer, the job and the fencing token of each run."""
        lines = re.findall(r"peer (\d), job (\d+), fencing token (\d+):", self.read("output"))
        return [tuple(map(int, line)) for line in lines]

    def insist(self, *words):
        """Repeats a command of raftctl, which fails until a restarted peer has caught up."""
        wait(lambda: self.attempt(1, *words, "--timeout", "10s", stderr=subprocess.DEVNULL)[0] == 0, words, 60, 0.1)

    def next_runner(self, other_than=None):
        seen = len(self.runs())
        return wait(lambda: [run for run in self.runs()[seen:] if run[0] != other_than], "a job", 60)[0][0]

    def count_snapshots(self):
        _, metrics = self.attempt(1, "metrics", "--timeout", "10s", stderr=subprocess.DEVNULL)
        return len(re.findall(r"^raft_snapshot_bytes\S* [1-9]", metrics, re.MULTILINE))


def runs_every_job(cluster):
    wait(lambda: cluster.count_snapshots() == len(IDS), "a snapshot on every peer", 120)
    # After this rolling restart, every peer has a state that was restored from a snapshot.
    for id in IDS:
        cluster.kill(id)
        cluster.start_peer(id)
        cluster.insist("wait", "--ready")
    leader = cluster.next_runner()
    cluster.kill(leader)
    cluster.next_runner(other_than=leader)
    cluster.start_peer(leader)
    cluster.insist("transfer", "--to", str(leader))
    wait(lambda: cluster.next_runner() == leader, "the restarted peer runs a job")
    cluster.insist("drain", str(leader))
    cluster.next_runner(other_than=leader)
    runs = cluster.runs()
    peers, jobs, tokens = zip(*runs)
    check(list(jobs) == sorted(jobs) and set(jobs) == set(range(1, jobs[-1] + 1)), f"a job is skipped: {runs}")
    check(list(tokens) == sorted(tokens) and len(set(tokens)) >= 4, f"the fencing tokens do not rise: {runs}")
    check(len(set(zip(peers, tokens))) == len(set(tokens)), f"two peers share a fencing token: {runs}")


def answers_raftctl(cluster):
    cluster.insist("state")
    metrics = cluster.control("metrics", "--timeout", "20s")
    check(all(f'raft_term{{cluster="jobs",peer="{id}"}}' in metrics for id in IDS), metrics)
    refused = cluster.attempt(1, "put", "a", "1", "--timeout", "20s", stderr=subprocess.STDOUT)
    check(refused[0] != 0 and "have no store: they run the library" in refused[1], refused)


def main():
    with tempfile.TemporaryDirectory() as place:
        if sys.argv[1] == "--build":
            built = build(place)
            os.makedirs(sys.argv[2], exist_ok=True)
            for name in ("algorithm", "scheduler", "trio", *EARLIER):
                shutil.copy(f"{built}/{name}", sys.argv[2])
            return
        raftctl = sys.argv[1]
        programs = os.path.abspath(sys.argv[2]) if sys.argv[2:] else build(place)
        programs_print_their_lines(programs)
        write(f"{place}/cluster.key", subprocess.check_output([raftctl, "keygen"], text=True))
        os.chmod(f"{place}/cluster.key", 0o600)
        with Schedulers(f"{programs}/scheduler", raftctl, "jobs", keyFile=f"{place}/cluster.key",
                        electionTimeoutMilliseconds=[1000, 2000]) as cluster:
            for test in (runs_every_job, answers_raftctl):
                test(cluster)
                print(f"the scheduler {test.__name__.replace('_', ' ')}")


if __name__ == "__main__":
    main()
