import Foundation
import RaftStoreClient
import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftStore
import RaftTesting
import RaftSafetyChecker
import Synchronization

/// Runs concurrent clients of the store, each on its own thread, and records their operations for a
/// linearizability check.
final class StoreOperations: Sendable {
    private struct State {
        var operations: [String: [KeyOperation]] = [:]
        /// Each read of ``token``: its start, its end, and the term that it returned.
        var terms: [(start: Int64, end: Int64, term: Int)] = []
        var clients: Set<String> = []
        var unconfirmed: Set<String> = []
        var isEnding = false
    }

    private let state = Mutex(State())

    /// The key that only the leader's service writes.
    ///
    /// Each of its values begins with the writer's term.
    static let token = "token"

    var operations: [String: [KeyOperation]] { state.withLock { $0.operations } }

    /// Makes ``isConfirmed`` false until each client has had another write confirmed.
    func expectMore() { state.withLock { $0.unconfirmed = $0.clients } }

    var isConfirmed: Bool { state.withLock { $0.unconfirmed.isEmpty } }

    /// Asks the clients to stop.
    func end() { state.withLock { $0.isEnding = true } }

    /// Whether all clients have finished.
    var isOver: Bool { state.withLock { $0.clients.isEmpty } }

    /// One line for each read of the term.
    var termReads: [String] {
        state.withLock { $0.terms }.map { "from \($0.start) to \($0.end): finds term \($0.term)" }
    }

    /// The terms that a read returned although an earlier read had already returned a higher term.
    var termsThatWentBack: [Int] {
        let terms = state.withLock { $0.terms }
        return terms.filter { read in
            terms.contains { $0.end < read.start && $0.term > read.term }
        }.map(\.term)
    }

    /// Starts a client that repeatedly reads a random key and then writes it.
    func add(_ name: String, _ makeAccess: @escaping @Sendable () throws -> any StoreAccess) {
        state.withLock { _ = $0.clients.insert(name) }
        Thread.detachNewThread { [self] in
            defer { state.withLock { _ = $0.clients.remove(name) } }
            guard let access = try? makeAccess() else { return }
            var count = 0
            while !state.withLock({ $0.isEnding }) {
                count += 1
                readAndWrite(access, name, count)
            }
        }
    }

    private func readAndWrite(_ access: any StoreAccess, _ name: String, _ count: Int) {
        guard let key = access.keys.randomElement() else { return }
        var start = Self.now
        let found = access.read(key)
        if case .value(let value) = found {
            let end = Self.now
            record(.read(value, from: start, to: end), of: key)
            if key == Self.token, let term = value?.split(separator: ".").first,
                let term = Int(term)
            {
                state.withLock { $0.terms.append((start, end, term)) }
            }
        }
        guard key != Self.token || access.term != nil else { return }
        let value = "\(access.term ?? "0").\(name).\(count)"
        start = Self.now
        var expected: KeyOperation.Condition = .anything
        if case .value(let value) = found, access.canCompare, Bool.random() {
            expected = .value(value)
        }
        switch access.write(value, to: key, ifUnchanged: expected != .anything) {
        case .done:
            record(.write(value, if: expected, from: start, to: Self.now), of: key)
            state.withLock { _ = $0.unconfirmed.remove(name) }
        case .conflict:
            guard case .value(let value) = expected else { return }
            record(.rejectedWrite(expecting: value, from: start, to: Self.now), of: key)
        case .value, .unknown: record(.write(value, if: expected, from: start, to: nil), of: key)
        }
    }

    private func record(_ operation: KeyOperation, of key: String) {
        state.withLock { $0.operations[key, default: []].append(operation) }
    }

    private static var now: Int64 { Int64(Instant.now.microseconds) }
}

/// An interface through which a client reaches the store.
protocol StoreAccess: AnyObject {
    /// The keys to read and write.
    ///
    /// Only a client that has a term writes the token.
    var keys: [String] { get }

    /// The term of the leader that this client is bound to, or `nil` if the client talks to any
    /// leader.
    var term: String? { get }

    /// Whether a write can be made conditional on the result of the last read.
    var canCompare: Bool { get }

    func read(_ key: String) -> StoreAccessResult
    func write(_ value: String, to key: String, ifUnchanged: Bool) -> StoreAccessResult
}

/// The result of a client's read or write.
enum StoreAccessResult {
    /// The value that was read, or `nil` if the key does not exist.
    case value(String?)
    case done
    case conflict
    /// No response arrived, so a write may have taken effect, or may do so later.
    case unknown
}

/// Reaches the store by datagrams, like a client on any machine.
final class DatagramStoreAccess: StoreAccess {
    let keys = ["a", "b", StoreOperations.token]
    let term: String? = nil
    let canCompare = true
    private var client: StoreClient
    private var lastReadRevision = LogIndex.zero

    init(_ configuration: ClusterConfiguration) throws {
        client = StoreClient(try ClusterClient(configuration), timeout: .seconds(2))
    }

    func read(_ key: String) -> StoreAccessResult {
        guard let key = StoreKey(Array(key.utf8)),
            let responses = try? client.perform(together: [.read(.value(key, unless: nil))]),
            case .value(let entry)? = responses.first
        else { return .unknown }
        lastReadRevision = entry?.revision ?? .zero
        return .value(entry.map { String(decoding: $0.value, as: UTF8.self) })
    }

    func write(_ value: String, to key: String, ifUnchanged: Bool) -> StoreAccessResult {
        guard let key = StoreKey(Array(key.utf8)) else { return .unknown }
        let conditions = ifUnchanged ? [StoreCondition(key, .revision(lastReadRevision))] : []
        let change = StoreChange.put(key, value: Array(value.utf8))
        return switch try? client.applyChanges(in: nil, if: conditions, [change]) {
        case .outcome(.done)?: .done
        case .outcome(.conflict)?: .conflict
        case _: .unknown
        }
    }
}

/// Reaches the store as the leader's service does, by running `raftctl` with the Unix socket of the
/// current term.
final class SocketStoreAccess: StoreAccess {
    let keys = ["a", StoreOperations.token]
    let canCompare = false
    private(set) var term: String?
    private var socket = ""

    /// The file to which the latest run of the service has written its term and its socket.
    private let file: String

    init(_ file: String) { self.file = file }

    func read(_ key: String) -> StoreAccessResult {
        let text = (try? FileUtilities.read(file, atMost: 1_000)) ?? []
        let words = String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        guard words.count == 2 else { return .unknown }
        term = String(words[0])
        socket = String(words[1])
        guard let run = raftctl("get", key) else { return .unknown }
        return switch run.exit {
        case .status(0): .value(run.output)
        case .status(1): .value(nil)
        case _: .unknown
        }
    }

    func write(_ value: String, to key: String, ifUnchanged: Bool) -> StoreAccessResult {
        raftctl("put", key, value)?.exit == .status(0) ? .done : .unknown
    }

    private func raftctl(_ arguments: String...) -> CompletedProgram? {
        try? CompletedProgram(
            "/usr/bin/env", ["RAFT_SOCKET=\(socket)", EndToEndTests.raftctl] + arguments)
    }
}
