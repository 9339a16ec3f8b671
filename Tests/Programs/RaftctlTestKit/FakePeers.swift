import RaftCommandLine
import Foundation
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftStore
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import raftctl

/// Three fake peers on real loopback sockets, against which tests run `raftctl` commands.
///
/// The peers do not run Raft. They reply from a shared state that the test controls, and carry out
/// every request immediately.
final class FakePeers: Sendable {
    /// The shared state of the fake peers, which a test may change at any time.
    struct State: Sendable {
        var leader: UInt64? = 1
        var term: UInt64 = 4
        /// How long ago the leader was elected.
        var age = Duration.seconds(60)
        /// The peers that do not answer.
        var silent: Set<UInt64> = []
        /// Whether all queries are lost before they reach the peers.
        var isCutOff = false
        /// The peers whose path loses datagrams of more than 1,000 bytes.
        var peersWithNarrowPath: Set<UInt64> = []
        var drained: Set<UInt64> = []
        /// The peer that an operator has paused, until another one is elected.
        var paused: UInt64?
        /// Whether a leader that is asked to hand over does so.
        var handsOver = true
        /// The reason that the peers give for refusing every control request.
        ///
        /// If it is `nil`, they accept the requests.
        var refusal: String?
        /// The reasons with which the next requests for a transfer are refused, one for each.
        var transferRefusals: [String] = []
        /// What the leader reports about its service.
        var command: CommandReport?
        /// What individual peers report instead of `command` while they lead.
        var commandOn: [UInt64: CommandReport] = [:]
        /// What the followers report about their service.
        var standby: CommandReport?
        /// How far the followers are behind.
        var catchUp: CatchUpProgress?
        /// Whether the peers support store requests.
        var hasStore = true

        /// Whether the peers run the library, which refuses store requests.
        var isLibrary = false
        var fullDisks: Set<UInt64> = []
        var version: String?
        var mayBootstrap = true
        /// The key-value store of the cluster.
        var store = Store()
        /// The log index of the last change to the store.
        var index = UInt64(0)
        /// How many of the next replies to changes are lost.
        var lostReplies = 0
        /// Whether all replies to changes are lost.
        var losesRepliesToChanges = false
        /// The membership record, without which the peers ignore queries for the members.
        var record: MembershipRecord?
        /// The cluster file that the peers have loaded, which they report along with `record`.
        var file: ConfigurationDigest?
        /// Changes each state report before it is sent.
        var editReport: @Sendable (inout StateReport) -> Void = { _ in }
        /// Whether the peers send only the shortest form of a report, and the rest in pieces.
        var sendsPieces = false
        /// The reports whose pieces a client can fetch, with their ids as indices.
        var longReports: [[UInt8]] = []
        /// Changes the state when a peer has received a query, and before it replies.
        ///
        /// This lets a test change the cluster at an exact step of a command, without timing.
        var onQuery: @Sendable (inout State, _ peer: UInt64, Query) -> Void = { _, _, _ in }
        /// All queries so far, each with the peer that received it.
        var receivedQueries: [(peer: UInt64, query: Query)] = []
    }

    private final class Peer: Sendable {
        let id: UInt64
        let socket: UDPSocket

        init(_ id: UInt64, at address: SocketAddress) throws {
            self.id = id
            socket = try UDPSocket(boundTo: address)
        }
    }

    /// The path of the cluster file that lists the fake peers.
    let path: String

    private let state: Locked<State>
    private let peers: [Peer]
    private let isStopped = Locked(false)

    init(
        _ initialState: State = State(),
        at addresses: [SocketAddress] = Array(repeating: .loopback(.ipv4, port: 0), count: 3)
    ) throws {
        peers = try zip(1..., addresses).map { try Peer($0, at: $1) }
        self.state = Locked(initialState)
        path = "\(NSTemporaryDirectory())raft-fake-peers-\(UUID()).json"
        try list(peers.map(\.id))
        Thread.detachNewThread { [self] in replyUntilStopped() }
    }

    /// Stops the peers, and removes their cluster file.
    func stop() {
        isStopped.withLock { $0 = true }
        try? FileManager.default.removeItem(atPath: path)
    }

    /// Reads or changes the peers' state while holding its lock.
    func change<Result>(_ body: (inout State) -> Result) -> Result {
        state.withLock(body)
    }

    /// The queries that a peer has received so far.
    func queries(receivedBy peer: UInt64) -> [Query] {
        change { state in state.receivedQueries.filter { $0.peer == peer }.map(\.query) }
    }

    /// The control requests that the peers have received so far, such as `1: drain`.
    var requests: [String] {
        change { state in
            state.receivedQueries.filter(\.query.isPrivileged).map { "\($0.peer): \($0.query)" }
        }
    }

    /// Rewrites the cluster file so that it lists only these peers, and has further settings.
    func list(_ ids: [UInt64], settings: String = "") throws {
        let list = peers.filter { ids.contains($0.id) }.map {
            #"{ "id": \#($0.id), "address": "\#($0.socket.localAddress)" }"#
        }
        try FileUtilities.write(
            #"{ "cluster": "demo", \#(settings) "peers": [\#(list.joined(separator: ", "))] }"#,
            to: path)
    }

    /// Lists these peers with a timing that a stall of the test cannot upset.
    ///
    /// `check` then accepts a round trip of a second, and `serve` reuses a reply for as long.
    func listWithSlowTiming(_ ids: [UInt64] = [1, 2, 3]) throws {
        let timing = #""heartbeatMilliseconds": 1000, "electionTimeoutMilliseconds": [3000, 4500],"#
        try list(ids, settings: timing)
    }

    /// Makes these peers the members, and lets all peers load the present cluster file.
    func setMembers(_ ids: [UInt64]) throws {
        let file = try ClusterConfiguration.load(path).digest
        let addresses = peers.map { "\($0.socket.localAddress)" }
        let record = membershipRecord(of: ids) { addresses[Int($0) - 1] }
        change {
            $0.record = record
            $0.file = file
        }
    }

    /// Identifies a client's request, so that a retransmission can be recognized.
    private struct RequestID: Hashable {
        let peer: UInt64
        let client: SocketAddress
        let query: Query
        let sequence: UInt64
    }

    private func replyUntilStopped() {
        let codec = DatagramCodec(cluster: "demo")
        // A retransmitted request gets the same reply, so that nothing is done or counted twice.
        var sentReplies: [RequestID: [UInt8]] = [:]
        while !isStopped.withLock({ $0 }) {
            _ = try? Poll.wait(
                for: peers.map { $0.socket.descriptor }, until: .now + .milliseconds(50))
            for peer in peers {
                while let datagram = try? peer.socket.receive(maximumBytes: Limits.datagramBytes) {
                    guard case .query(let query, let sequence)? = try? codec.decode(datagram.bytes)
                    else { continue }
                    let isNarrow = change { $0.peersWithNarrowPath.contains(peer.id) }
                    if isNarrow, datagram.bytes.count > 1_000 { continue }
                    let request = RequestID(
                        peer: peer.id, client: datagram.source, query: query, sequence: sequence)
                    if sentReplies[request] == nil,
                        let reply = change({ $0.reply(to: query, of: peer.id) })
                    {
                        sentReplies[request] = try? codec.encode(
                            .reply(reply, from: NodeID(peer.id), sequence: sequence))
                    }
                    guard let answer = sentReplies[request] else { continue }
                    _ = peer.socket.send(answer, to: datagram.source)
                }
            }
        }
    }
}

extension FakePeers.State {
    mutating func reply(to query: Query, of peer: UInt64) -> Reply? {
        guard !isCutOff else { return nil }
        receivedQueries.append((peer, query))
        let react = onQuery
        react(&self, peer, query)
        guard !silent.contains(peer) else { return nil }
        switch query {
        case .state, .paths, .lease:
            var report = report(of: peer, includesLeaseDuration: query == .lease)
            editReport(&report)
            return .state(sendsPieces ? shortened(report) : report)
        case .statePiece(let id, let offset):
            let piece = PayloadPiece(
                of: longReports[Int(id)], at: offset, in: LongReport.pieceBytes)
            return .statePiece(.piece(piece))
        case .transfer where !transferRefusals.isEmpty:
            let reason = transferRefusals.removeFirst()
            return .transfer(controlReply(refusal: reason))
        case .transfer(let target): return .transfer(change { $0.elect(target) })
        case .drain:
            return .drain(
                change { state in
                    state.drained.insert(peer)
                    if state.leader == peer { state.elect(nil) }
                })
        case .pause: return .pause(change { _ in })
        case .undrain: return .undrain(change { $0.drained.remove(peer) })
        case .vouch, .vouchForFile: return .vouch(change { _ in })
        case .members(let offset): return membersPage(of: peer, from: offset).map(Reply.members)
        case .recover: return .recover(change { $0.leader = peer })
        case .leaderChanges:
            return .leaderChanges(LeaderChangePage(changes: [lastChange], hasMore: false))
        case .outages: return nil
        case .metrics:
            let text = "raft_term{peer=\"\(peer)\"} \(term)\n"
            return .metrics(MetricsPage(text: text, next: nil))
        case .store(let datagram): return store(datagram, at: peer)
        }
    }

    /// How often a peer has received a query, including the one that it is about to answer.
    func count(of query: Query, at peer: UInt64) -> Int {
        receivedQueries.count { $0.peer == peer && $0.query == query }
    }

    private mutating func shortened(_ report: StateReport) -> StateReport {
        guard var short = report.shortenedForms.last, let payload = report.payload else {
            return report
        }
        short.whole = LongReport(id: UInt64(longReports.count), totalBytes: payload.count)
        longReports.append(payload)
        return short
    }

    private func digest(of peer: UInt64) -> ConfigurationDigest? {
        var digest = file
        digest?.membershipHeader = record.map {
            MembershipHeader(disk: peer, clusterID: $0.clusterID, version: $0.version)
        }
        return digest
    }

    private func membersPage(of peer: UInt64, from offset: Int?) -> MembersPage? {
        guard let record, let digest = digest(of: peer) else { return nil }
        guard let offset else { return .first(digest, waitingFor: nil, nil) }
        return .piece(PayloadPiece(of: record.bytes, at: offset, in: MembershipRecord.pieceBytes))
    }

    /// Replies to a store request that fits into one datagram, as the leader of a single-peer
    /// cluster would.
    private mutating func store(_ datagram: StoreDatagram, at peer: UInt64) -> Reply? {
        guard hasStore else { return nil }
        guard !isLibrary else { return .store(.noStore) }
        guard leader == peer else { return .store(.notLeader(leader.map { NodeID($0) })) }
        guard case .request(let piece) = datagram.operation, let request = StoreRequest(piece.data)
        else { return .store(.unknownRequest) }
        var answer = store.response(to: request)
        if case .change(let transaction) = request {
            index += 1
            let position = LogPosition(term: Term(term), index: LogIndex(index))
            answer = .outcome(store.applyTransaction(transaction, at: position))
            lostReplies -= 1
            guard lostReplies < 0, !losesRepliesToChanges else { return nil }
        }
        return .store(.response(PayloadPiece(of: answer.encoded, at: 0)))
    }

    private func report(of peer: UInt64, includesLeaseDuration: Bool) -> StateReport {
        var report = ExampleViews.report(
            NodeID(peer), leader == peer ? .leader : .follower, term,
            leader: leader.map { NodeID($0) })
        report.isDrained = drained.contains(peer)
        report.isPaused = paused == peer
        report.isDiskFull = fullDisks.contains(peer)
        report.version = version
        report.mayBootstrap = mayBootstrap
        report.configuration = digest(of: peer)
        report.members = record?.ids ?? []
        report.command = standby
        report.catchUp = leader == peer ? nil : catchUp
        guard leader == peer else { return report }
        report.command = commandOn[peer] ?? command
        report.holdsLease = !includesLeaseDuration
        report.lease = includesLeaseDuration ? .seconds(2) : nil
        return report
    }

    private var lastChange: LeaderChange {
        LeaderChange(
            number: 1, term: Term(term), leader: leader.map { NodeID($0) }, cause: "refused",
            text: "", age: age)
    }

    private mutating func elect(_ target: NodeID?) {
        guard handsOver, let old = leader else { return }
        leader = target?.number ?? old % 3 + 1
        term = term + 1
        if leader != old { paused = nil }
        age = .zero
    }

    private mutating func change(_ body: (inout Self) -> Void) -> ControlReply {
        let reply = controlReply(refusal: refusal)
        if refusal == nil { body(&self) }
        return reply
    }

    /// Returns a reply with the code that a real peer sends beside the same refusal.
    private func controlReply(refusal: String?) -> ControlReply {
        let codes: [String?: ControlReply.RefusalCode] = [
            "peer 2 does not want to lead": .unwilling,
            "peer 2 has not answered recently": .noLiveFollower,
        ]
        return ControlReply(
            isAccepted: refusal == nil, leader: leader.map { NodeID($0) }, term: Term(term),
            reason: refusal, code: codes[refusal])
    }
}

/// Returns the report of the leader of term 4.
func leader(_ id: UInt64, holdsLease: Bool = true) -> StateReport {
    var report = report(NodeID(id), .leader, 4, leader: NodeID(id))
    report.holdsLease = holdsLease
    return report
}

/// Returns the report of a follower in term 4.
func follower(_ id: UInt64, of leader: UInt64?) -> StateReport {
    report(NodeID(id), .follower, 4, leader: leader.map { NodeID($0) })
}

/// Runs a test against new fake peers, and stops them afterwards.
func withFakePeers(_ state: FakePeers.State = .init(), _ body: (FakePeers) throws -> Void) throws {
    let peers = try FakePeers(state)
    defer { peers.stop() }
    try body(peers)
}

/// The output and the exit status of a `raftctl` command.
struct Outcome: Equatable {
    /// The standard output.
    var text: String

    var status: RaftPOSIX.ExitStatus

    /// The error message, which is empty if there was no error.
    var error = ""
}

extension FakePeers {
    /// Runs a space-separated `raftctl` command line against these peers.
    func run(_ line: String) -> Outcome {
        let output = CapturedOutput()
        do {
            let status = try Raftctl.runCommand(words(line), on: output.console)
            return Outcome(text: output.text, status: status)
        } catch {
            let status = error is UsageError ? .usage : RaftPOSIX.ExitStatus(error)
            return Outcome(text: output.text, status: status, error: "\(error)")
        }
    }

    /// Runs a command line, and returns what its user sees, without what differs between runs.
    func transcript(_ line: String) -> String {
        var text = RaftctlTestKit.transcript(of: words(line)).replacing(path, with: "demo.json")
        for peer in peers {
            text = text.replacing("\(peer.socket.localAddress)", with: "127.0.0.1:5000\(peer.id)")
        }
        return text
    }

    func context(_ line: String, on output: CapturedOutput) throws -> CommandContext {
        guard case .run(let arguments) = try Raftctl.syntax.parse(words(line)) else {
            throw UsageError("it only prints something")
        }
        return try CommandContext(arguments, of: Raftctl.syntax, output.console)
    }

    private func words(_ line: String) -> [String] {
        line.split(separator: " ").map(String.init) + ["--config", path]
    }
}

/// Provides a console for a command, and captures what the command writes to it.
final class CapturedOutput: Sendable {
    private let outputBuffer = Locked("")
    private let errorBuffer = Locked("")
    private let isTerminal: Bool

    init(isTerminal: Bool = false) { self.isTerminal = isTerminal }

    var text: String { outputBuffer.withLock { $0 } }

    /// The standard error.
    var errorText: String { errorBuffer.withLock { $0 } }

    var console: Console {
        Console(isTerminal: isTerminal, environment: .init()) { [self] more in
            outputBuffer.withLock { $0 += String(decoding: more, as: UTF8.self) }
        } writeToStandardError: { [self] more in
            errorBuffer.withLock { $0 += more }
        }
    }
}

/// A pipe that never becomes readable, for a loop that needs a descriptor to be interrupted by.
struct SilentPipe: ~Copyable {
    private let reader: FileDescriptor
    private let writer: FileDescriptor

    init() throws(SystemError) {
        var pipe = try RaftPOSIX.Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
    }

    var descriptor: CInt { reader.rawValue }
}
