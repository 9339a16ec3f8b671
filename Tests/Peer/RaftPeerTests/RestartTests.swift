import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

/// Between its fork and its exec, a child of the program has copies of a stopped peer's descriptors.
@Suite("A peer that starts while a child process still holds what its predecessor has closed")
struct RestartTests {
    private let id = NodeID(1)

    /// Keeps a resource open on another thread for a moment.
    private func holdBriefly<Resource: ~Copyable>(
        _ open: @escaping @Sendable () throws -> Resource
    ) throws {
        let isOpen = Locked<Bool?>(nil)
        try SystemThread.startWithoutSignals {
            guard let resource = try? open() else { return isOpen.withLock { $0 = false } }
            isOpen.withLock { $0 = true }
            Poll.sleep(for: .milliseconds(100))
            withExtendedLifetime(resource) {}
        }
        while isOpen.withLock({ $0 }) == nil { Poll.sleep(for: .milliseconds(1)) }
        try #require(isOpen.withLock { $0 } == true)
    }

    @Test("waits for the lock of its data directory")
    func lock() async throws {
        try await Trio.running(count: 1) { trio in
            try await trio.stop(id)
            let path = trio.cluster.directory.file("data-1")
            try holdBriefly {
                let directory = try LocalFileSystem().openDirectory(path)
                while try !directory.lock() { Poll.sleep(for: .milliseconds(1)) }
                return directory
            }
            try trio.start(id)
            _ = try await trio.leader()
        }
    }

    @Test("waits for its port")
    func port() async throws {
        try await Trio.running(count: 1) { trio in
            try await trio.stop(id)
            let address = trio.cluster[id].address
            try holdBriefly {
                while true {
                    if let socket = try? UDPSocket(boundTo: address) { return socket }
                    Poll.sleep(for: .milliseconds(1))
                }
            }
            try trio.start(id)
            _ = try await trio.leader()
        }
    }
}
