import Raft
import RaftConfiguration
import RaftVerdict
import RaftWire

@testable import RaftClient

/// Returns the configuration of a cluster of `count` peers, which use the ports from 7001 upwards.
func cluster(of count: Int, on host: (Int) -> String = { _ in "127.0.0.1" }) throws
    -> ClusterConfiguration
{
    let peers = (1...count).map { #"{ "id": \#($0), "address": "\#(host($0)):\#(7_000 + $0)" }"# }
    let json = #"{ "cluster": "demo", "peers": [\#(peers.joined(separator: ", "))] }"#
    return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
}

/// Returns the record of a settled cluster, in which each member's disk has the number of its id.
func membershipRecord(
    of ids: [UInt64], at address: (UInt64) -> String = { "db\($0):\(7_000 + $0)" }
) -> MembershipRecord {
    MembershipRecord(
        clusterID: 7, version: .init(Term(1), 2),
        members: ids.map { .init(NodeID($0), disk: $0, address: address($0), priority: 1) })
}

/// A short way for a test to describe how a peer responds to a state query.
///
/// The last number of a case is the peer's term. For example, `.follows(1, 4)` is a follower of
/// peer 1 in term 4.
enum Saying: Sendable {
    case follows(UInt64?, UInt64)
    case stands(UInt64)
    case leads(UInt64)
    case nothing
    case refuses

    func status(of id: NodeID) -> PeerView.Status {
        switch self {
        case .follows(let leader, let term):
            .answered(report(id, .follower, term, leader: leader.map { NodeID($0) }))
        case .stands(let term): .answered(report(id, .candidate, term, leader: nil))
        case .leads(let term): .answered(report(id, .leader, term, leader: id).withLease)
        case .nothing: .unreachable(.noAnswer)
        case .refuses: .unreachable(.refused)
        }
    }
}

func report(
    _ id: NodeID, _ role: StateReport.Role, _ term: UInt64, leader: NodeID?
) -> StateReport {
    StateReport(
        id: id, role: role, term: Term(term), leader: leader, votedFor: leader,
        commitIndex: .zero, lastLog: .zero)
}

/// Returns a view of a cluster whose peers give these responses, starting with peer 1.
func view(_ responses: [Saying]) throws -> ClusterView {
    let cluster = try cluster(of: responses.count)
    return ClusterView(
        cluster: cluster.cluster,
        peers: zip(cluster.peers, responses).map {
            PeerView(peer: $0, status: $1.status(of: $0.id))
        })
}

func instant(_ milliseconds: UInt64) -> Instant { Instant(microseconds: milliseconds * 1_000) }

func leadership(_ leader: UInt64, _ term: UInt64) -> LeaderAndTerm {
    LeaderAndTerm(leader: NodeID(leader), term: Term(term))
}

/// Returns a view of three peers in which peer 1 leads term 4, after `change` has modified their
/// reports.
func changedView(_ change: (inout [StateReport]) -> Void) throws -> ClusterView {
    var reports = try view([.leads(4), .follows(1, 4), .follows(1, 4)]).reports
    change(&reports)
    return ClusterView(
        cluster: "demo",
        peers: zip(try cluster(of: 3).peers, reports).map {
            PeerView(peer: $0, status: .answered($1))
        })
}

extension StateReport {
    /// Gives the peer another cluster file, and leaves it its disk and its membership record.
    mutating func useFile(with digest: ConfigurationDigest) {
        let header = configuration?.membershipHeader
        configuration = digest
        configuration?.membershipHeader = header
    }

    fileprivate var withLease: StateReport {
        var report = self
        report.holdsLease = true
        return report
    }
}

/// Returns a view of a healthy cluster of `count` members whose service runs on peer 1, after
/// `change` has modified their reports.
func servingView(of count: Int = 3, _ change: (inout [StateReport]) -> Void = { _ in }) throws
    -> ClusterView
{
    let file = try cluster(of: count)
    var reports = try view([.leads(4)] + Array(repeating: .follows(1, 4), count: count - 1)).reports
    for index in reports.indices {
        reports[index].configuration = file.digest
        reports[index].configuration?.membershipHeader = MembershipHeader(
            disk: 9, clusterID: 7, version: .init(Term(4), 1))
        reports[index].members = file.peers.map(\.id)
        reports[index].version = "0.3.0"
        reports[index].command = CommandReport(
            state: index == 0 ? .running : .idle, timeInState: .zero)
        reports[index].holdsLease = index == 0
    }
    change(&reports)
    let peers = zip(file.peers, reports).map { PeerView(peer: $0, status: .answered($1)) }
    return ClusterView(cluster: "demo", peers: peers, configuration: file.digest)
}

extension ClusterView {
    var codes: [Finding.Code] { verdict.findings.map(\.code) }

    /// The messages of the verdict's findings.
    var texts: [String] { verdict.findings.map(verdict.text) }
}
