import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

let peer1 = NodeID(1)
let peer2 = NodeID(2)
let peer3 = NodeID(3)

/// A question about a cluster, which a test asks about many variants of a healthy one.
struct Question {
    private let answer: (ClusterView) throws -> String?

    init(text: @escaping (ClusterView) throws -> String?) { answer = text }
    init(peers: @escaping (ClusterView) -> [NodeID]) { answer = { peers($0).listed } }
    init(findings: @escaping (ClusterView) -> [Finding]) { answer = { findings($0).listed } }
    init(finding: @escaping (ClusterView) -> Finding?) { answer = { finding($0)?.listed } }

    /// Verifies the answer after `change` has modified the reports of a healthy cluster.
    ///
    /// The service runs on peer 1. The peers in `silent` do not reply, and `nil` is written as "".
    func gives(
        _ expected: String, of count: Int = 3, silent: [Int] = [],
        at location: SourceLocation = #_sourceLocation,
        after change: (inout [StateReport]) -> Void = { _ in }
    ) throws {
        var view = try servingView(of: count, change)
        for id in silent { view.peers[id - 1].status = .unreachable(.noAnswer) }
        verify(try answer(view) ?? "", is: expected, at: location)
    }
}

extension Finding {
    /// The finding in short, as in `cannotStart 2,3: no user` or, if it is worse than usual for its
    /// code, `pathCut 2,3 as fault`.
    var listed: String {
        code.rawValue + (peers.isEmpty ? "" : " \(peers.listed)")
            + (severity == code.severity ? "" : " as \(severity)")
            + (detail.isEmpty ? "" : ": \(detail)")
    }
}

extension [Finding] {
    var listed: String { map(\.listed).joined(separator: " | ") }
}

extension [NodeID] {
    var listed: String { map { "\($0)" }.joined(separator: ",") }
}

extension [StateReport] {
    mutating func changeAll(_ change: (inout StateReport) -> Void) {
        for index in indices { change(&self[index]) }
    }

    mutating func changeFollowers(_ change: (inout StateReport) -> Void) {
        for index in indices.dropFirst() { change(&self[index]) }
    }

    mutating func loseLeader() { changeAll { $0.forgetLeader() } }
}

extension StateReport {
    mutating func forgetLeader() {
        role = .follower
        leader = nil
    }

    mutating func loseProgram() {
        command = CommandReport(state: .cannotStart, timeInState: .zero, reason: "no user")
    }

    mutating func crash(secondsAgo: Int = 0) {
        command = CommandReport(
            state: .backingOff, timeInState: .seconds(secondsAgo), exits: 1, lastStatus: 1)
    }

    mutating func warmUp(failingWith reason: String? = nil) {
        command?.standby = .warming
        command?.reason = reason
        command?.reportedHealth?.readiness = .warming
    }

    mutating func getStuck() {
        command?.state = .stopping
        command?.failing = .stuck
    }

    /// Gives the peer a new disk, on which it may not create a cluster.
    mutating func wipeDisk() {
        forgetLeader()
        term = .zero
        members = []
        mayBootstrap = false
        configuration?.membershipHeader = MembershipHeader(disk: 9)
    }

    mutating func omitMembershipHeader() {
        configuration?.membershipHeader = nil
    }

    /// Gives the peer a cluster file that differs from the client's only in the given ways.
    mutating func useFile(listing ids: [NodeID]? = nil, layout: String? = nil) {
        guard let old = configuration else { return }
        let safety = ConfigurationDigest(Membership(ids ?? members), Timing(), layout: []).safety
        configuration = ConfigurationDigest(safety: safety, layout: layout ?? old.layout)
        configuration?.membershipHeader = old.membershipHeader
    }
}
