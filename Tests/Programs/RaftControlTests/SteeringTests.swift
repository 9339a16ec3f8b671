import Foundation
import Raft
import RaftAuthentication
import RaftClient
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit

@Suite("When raftctl transfer and drain send a request, and what they say about it")
struct SteeringTests {
    private static let unwilling = "peer 2 does not want to lead"

    /// Fake peers whose leader runs a service that no follower can start.
    private var withoutSuccessor: FakePeers.State {
        var state = FakePeers.State()
        state.command = CommandReport(state: .running, timeInState: .seconds(60))
        state.standby = CommandReport(state: .cannotStart, timeInState: .zero, reason: "no file")
        return state
    }

    @Test("transfer stops a service that no other machine can start only if --to names a machine")
    func unableSuccessors() throws {
        try withFakePeers(withoutSuccessor) { peers in
            let refusal = "the service was not moved, because no other peer can start the service"
            #expect(peers.run("transfer --timeout 20s").error.hasPrefix(refusal))
            verify(peers.requests, are: "")
            verify(
                peers.transcript("transfer --to 3 --timeout 20s").withoutDurations,
                is: "peer 3 leads term 5; peer 1 handed over in T")
        }
    }

    @Test("a refused transfer says that systemd is silent on its target")
    func silentSystemd() throws {
        var state = withoutSuccessor
        state.standby?.isSystemdSilent = true
        state.refusal = Self.unwilling
        try withFakePeers(state) { peers in
            let error = peers.run("transfer --to 2 --timeout 20s").error
            #expect(error.contains("\(Self.unwilling); systemd does not answer on peer"))
        }
    }

    @Test("transfer does not retry a refusal without --to, or after an election")
    func noRetry() throws {
        try withFakePeers { peers in
            peers.change { $0.transferRefusals = [Self.unwilling] }
            verify(
                peers.transcript("transfer --timeout 20s"),
                is: "exit 1: peer 1 does not hand over: \(Self.unwilling)")

            // A second request would move the leadership away from peer 3.
            peers.change { state in
                state.transferRefusals = [Self.unwilling]
                state.onQuery = { state, _, query in
                    guard query.isPrivileged, state.term == 4 else { return }
                    state.leader = 3
                    state.term = 5
                }
            }
            verify(
                peers.transcript("transfer --to 2 --timeout 20s"),
                is: """
                    exit 1: peer 3 leads term 5, and not peer 2; try again with raftctl transfer \
                    --to 2 --config demo.json
                    """)
        }
    }

    @Test("without --timeout, transfer --to retries for a second, although its timeout is shorter")
    func retryPeriod() throws {
        try withFakePeers { peers in
            peers.change { $0.refusal = Self.unwilling }
            let start = ContinuousClock.now
            verify(
                peers.transcript("transfer --to 2"),
                is: "exit 1: peer 1 does not hand over: \(Self.unwilling)")
            #expect(start.duration(to: .now) >= .seconds(1))
        }
    }

    @Test("without --timeout, the wait for a successor lasts as long as the service is stopping")
    func slowStop() throws {
        try withFakePeers { peers in
            let context = try peers.context("transfer", on: CapturedOutput())
            let stopEnd = context.deadline + .milliseconds(100)
            peers.change { state in
                state.command = CommandReport(state: .stopping, timeInState: .seconds(1))
                state.onQuery = { state, _, _ in
                    guard Instant.now > stopEnd else { return }
                    state.leader = 2
                    state.term = 5
                }
            }
            let found = try context.waitForSuccessor(context.makeClient()) { $0.term > Term(4) }
            #expect(found == leadership(2, 5))
        }
    }

    @Test("transfer does not warn of a higher priority if the cluster does not preempt")
    func priorityWithoutPreemption() throws {
        try withFakePeers { peers in
            let file = try String(contentsOfFile: peers.path, encoding: .utf8)
            try FileUtilities.write(
                file.replacing(#""id": 1,"#, with: #""id": 1, "priority": 2,"#), to: peers.path)
            verify(
                peers.transcript("transfer --to 2 --timeout 20s").withoutDurations,
                is: "peer 2 leads term 5; peer 1 handed over in T")
        }
    }

    @Test("a request without a reply is blamed on the key only if the key could not be read")
    func missingKey() throws {
        try withFakePeers { peers in
            let path = "\(peers.path).key"
            defer { try? FileUtilities.remove(path) }
            try FileUtilities.installFile(
                Array(transcript(of: ["keygen"]).utf8), at: path, permissions: 0o600)
            try peers.list([1, 2, 3], settings: #""keyFile": "\#(path)","#)
            peers.change { $0.silent = [2] }
            verify(
                peers.transcript("undrain 2 --timeout 20ms"),
                is: """
                    exit 1: peer 2 did not answer within 20 ms; see raftctl state --config \
                    demo.json, and try again with a longer --timeout
                    """)

            // Root can read every file, so this client is made without the key.
            let context = try peers.context("undrain 2 --timeout 20ms", on: CapturedOutput())
            let client = try ClusterClient(context.loadConfiguration(), keys: nil)
            let error = #expect(throws: CommandError.self) {
                try context.sendControlRequest(.undrain, to: NodeID(2), client)
            }
            verify(
                error.map { "\($0)" },
                is: "peer 2 accepts this command only with the cluster's key, and \(path) "
                    + "cannot be read")
        }
    }

    @Test("drain --monitor takes a time with a unit, of at most a day")
    func monitoringTime() throws {
        let cases: [(text: String, time: Duration?)] = [
            ("30s", .seconds(30)), ("24h", .seconds(86_400)), ("86401s", nil), ("30", nil),
            ("soon", nil),
        ]
        for (text, time) in cases {
            let arguments = try commandContext("drain --monitor \(text)").arguments
            #expect((try? arguments.monitoringTime()) == time, "\(text)")
        }
    }

    @Test("drain --all accepts a valid --monitor, but not --to")
    func optionsForAllClusters() throws {
        let cases: [(options: String, isValid: Bool)] = [
            ("", true), ("--monitor 30s", true), ("--monitor 30", false), ("--to db2", false),
        ]
        for (options, isValid) in cases {
            let arguments = try commandContext("drain --all \(options)").arguments
            let result: Void? = try? arguments.validateDrainOfAllClusters()
            #expect((result != nil) == isValid, "\(options)")
        }
    }

    @Test("drain succeeds on a follower and on the leader, and monitors nothing on a follower")
    func drainResults() throws {
        try withFakePeers { peers in
            verify(
                peers.transcript("drain 3 --monitor 30s --timeout 20s"),
                is: """
                    raftctl: nothing moves, so there is nothing to monitor
                    peer 3 is drained; peer 1 leads term 4
                    """)
            verify(
                peers.transcript("drain 3 --timeout 20s"),
                is: "peer 3 is drained; peer 1 leads term 4")
            verify(
                peers.transcript("drain 1 --timeout 20s").lastLine,
                is: "peer 1 is drained; peer 2 leads term 5")
        }
    }

    @Test("a drained peer that is elected just before a failing drain stays drained")
    func lateElectionOfDrainedPeer() throws {
        var state = withoutSuccessor
        state.leader = 3
        state.drained = [1]
        state.handsOver = false
        state.onQuery = { state, _, query in
            if query == .drain { state.leader = 1 }
        }
        try withFakePeers(state) { peers in
            let error = peers.run("drain 1 --timeout 20s").error
            #expect(error.hasPrefix("peer 1 is still drained, and the service was not moved"))
            verify(peers.requests, are: "1: drain")
        }
    }
}
