import Raft
import RaftClient
import RaftCommandLine
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftSetup
@testable import raftctl

@Suite("How raftctl init interprets its arguments and the replies of the other machines")
struct InitRequestTests {
    private func initRequest(_ line: String) throws -> InitRequest {
        let words = ["init"] + line.split(separator: " ").map(String.init)
        guard case .run(let arguments) = try Raftctl.syntax.parse(words) else {
            throw UsageError("it prints something instead")
        }
        return try InitRequest(arguments)
    }

    private func file(_ text: String) throws -> ClusterConfiguration {
        try ClusterConfiguration(json: Array(text.utf8), fileName: "/etc/raft/web.json")
    }

    @Test(
        "raftctl init numbers the machines in the given order, and writes a cluster file that forbids bootstrapping",
        arguments: ["web db1 fd00::2 db3 --witness DB3", "web --witness db3 db1 [fd00::2]"])
    func configuration(_ line: String) throws {
        let file = try file(initRequest(line).clusterFileText)
        #expect(
            file.peers.map { "\($0.id) \($0.address) \($0.priority)" }
                == ["1 db1:7001 1", "2 [fd00::2]:7001 1", "3 db3:7001 0"])
        #expect(!file.mayBootstrap)
        #expect(file.keyFile == "/etc/raft/web.key")
    }

    @Test(
        "raftctl init writes the election timeout from --election-timeout to the cluster file, with a default of 3 s",
        arguments: [
            ("", 3_000, 4_500), ("200", 200, 400), ("300ms", 300, 600), ("2.5s", 2_500, 4_500),
            ("3333ms", 3_333, 5_000),
        ])
    func timing(_ time: String, _ shortest: Int, _ longest: Int) throws {
        let flag = time.isEmpty ? "" : "--election-timeout \(time)"
        let request = try initRequest("web db1 \(flag)")
        let wanted = Timing(electionTimeout: .milliseconds(shortest) ... .milliseconds(longest))
        #expect(try file(request.clusterFileText).timing == wanted)
        #expect(request.service.raftdArguments == [])
    }

    @Test(
        "raftctl init prints how long a machine may freeze without a service restart, and how long a failover takes",
        arguments: [
            ("db3", "The service survives a stall of 2.0 s; it moves about 3.0 s"),
            (
                "db3 --election-timeout 300ms",
                "Even a short stall can restart the service; it moves about 300 ms"
            ),
            (
                "",
                "The service survives a stall of 2.0 s; with more machines, it would move about 3.0 s"
            ),
        ])
    func timingInWords(_ words: String, _ sentence: String) throws {
        let request = try initRequest("web db1 db2 \(words)")
        #expect(request.timingSummary == "\(sentence) after a power cut.")
    }

    @Test(
        "with --prefer, raftctl init raises that machine's priority and says when the service will move there"
    )
    func prefer() throws {
        let request = try initRequest("web db1 db2 db3 --prefer db2")
        #expect(request.file.isPreempting)
        #expect(request.file.peers.map(\.priority) == [1, 2, 1])
        #expect(
            request.preferredMachineNotice(ownID: NodeID(1))?.contains("to db2 about 30 s") == true
        )
        #expect(request.preferredMachineNotice(ownID: NodeID(2)) == nil)
    }

    @Test(
        "raftctl init bootstraps a one-machine cluster, and prints the commands that invite the other machines"
    )
    func bootstrappingMachine() throws {
        let request = try initRequest("web db1 db2 db3 --port 7005")
        let file = try file(request.bootstrapFileText(for: NodeID(2)))
        #expect(file.peers.map { "\($0.id) \($0.address)" } == ["2 db2:7005"])
        #expect(!file.bootstrapConditions.needsKey)
        #expect(
            request.nextCommands(ownID: NodeID(2)).map(\.line) == [
                "raftctl invite web | ssh db1 raftctl join",
                "raftctl invite web | ssh db3 raftctl join", "raftctl --cluster web wait --ready",
            ])
    }

    @Test(
        "raftctl init configures the service with --on-exit resign by default",
        arguments: [
            ("-- app --port 1", "--on-exit resign -- app --port 1"),
            ("--on-exit restart -- app", "--on-exit restart -- app"), ("", ""),
            ("--floating-ip 10.0.1.99", "--floating-ip 10.0.1.99 --on-exit resign"),
        ])
    func exitPolicy(_ flags: String, _ raftdArguments: String) throws {
        #expect(
            try initRequest("web db1 \(flags)").service.raftdArguments.joined(separator: " ")
                == raftdArguments)
    }

    @Test(
        "by default, a floating address's health check runs on all machines unless the check mentions that address",
        arguments: [
            ("localhost", "all"), ("10.0.1.99", "all"), ("110.0.1.9", "all"), ("[fd00::99]", "all"),
            ("http://10.0.1.9:80/", "leader"), ("http://[FD00:0::9]:80/", "leader"),
            ("localhost --check-on leader", "leader"), ("10.0.1.9 --check-on all", "all"),
            ("localhost --unit app", nil), ("localhost -- app", nil),
        ] as [(String, String?)])
    func checkScope(_ check: String, _ choice: String?) throws {
        let addresses = "--floating-ip 10.0.1.9/24 --floating-ip fd00::9"
        let service = try initRequest("web db1 \(addresses) --check-command \(check)").service
        let raftdArguments = try ServiceDefinition(service.raftdArguments).raftdArguments.joined(
            separator: " ")
        #expect(raftdArguments.contains("--on-exit resign"))
        #expect(raftdArguments.contains("--check-on all") == (choice == "all"))
        let said = service.healthCheckScopeNotice?.split { "()".contains($0) }[1]
        #expect(said == choice.map { "--check-on \($0)" })
    }

    @Test(
        "raftctl init rejects an invalid cluster name, machine or flag with a usage error",
        arguments: [
            "web", "../web db1", ".. db1", "web.json db1", "web db1 DB1", "web db1:7001",
            "web root@db1", "web db1 --port 0", "web db1 --unit a -- app", "web db1 --grace soon",
            "web db1 --data-dir here", "web db1 --", "web db1 --election-timeout 199ms",
            "web db1 --election-timeout 3334ms", "web db1 --election-timeout 3",
        ])
    func usageErrors(_ line: String) {
        #expect(#expect(throws: UsageError.self) { try initRequest(line) }?.command == "init")
    }

    @Test(
        "raftctl init stops if another machine already runs a peer, and needs --force if a machine does not reply",
        arguments: [
            (Saying.refuses, true, true), (.nothing, false, true), (.follows(nil, 0), false, false),
        ])
    func others(_ response: Saying, _ goesOn: Bool, _ goesOnIfForced: Bool) throws {
        let others = try view([.refuses, response]).peers
        #expect((InitRequest.existingClusterError(among: others, isForced: false) == nil) == goesOn)
        #expect(
            (InitRequest.existingClusterError(among: others, isForced: true) == nil)
                == goesOnIfForced)
    }

    @Test(
        "raftctl init considers the service started once its run is proven"
    )
    func firstStart() {
        func start(_ command: CommandReport?) -> FirstStartStatus {
            var report = report(NodeID(1), .leader, 1, leader: NodeID(1))
            report.command = command
            return FirstStartStatus(report)
        }
        var failing = CommandReport(state: .failingCheck, timeInState: .zero)
        #expect(start(failing) == .pending)
        failing.failing = .check
        #expect(start(failing) == .failed("fails its check"))
        var unchecked = CommandReport(state: .running, timeInState: .seconds(9))
        unchecked.isUnchecked = true
        #expect(start(unchecked) == .pending)
        unchecked.failedCheck = true
        unchecked.exits = 1
        #expect(start(unchecked) == .failed("failed its check"))
        #expect(start(nil) == .pending)
        #expect(start(.init(state: .starting, timeInState: .seconds(9))) == .pending)
        #expect(start(.init(state: .running, timeInState: .milliseconds(499))) == .pending)
        #expect(start(.init(state: .running, timeInState: .milliseconds(500))) == .onTrial)
        #expect(start(.init(state: .running, timeInState: .seconds(5))) == .done)
        #expect(
            start(.init(state: .idle, timeInState: .zero, exits: 1, lastStatus: 3))
                == .failed("exited with status 3"))
    }

    @Test("raftctl init names the first floating address that makes a check the leader's")
    func checkScopeReason() throws {
        let addresses = "--floating-ip 10.0.1.7 --floating-ip 10.0.1.8 --floating-ip 10.0.1.9"
        let request = try initRequest("web db1 \(addresses) --check-command 10.0.1.8,10.0.1.9")
        verify(
            request.service.healthCheckScopeNotice,
            is:
                "Only the leader runs the health check (--check-on leader), because it names 10.0.1.8."
        )
    }
}
