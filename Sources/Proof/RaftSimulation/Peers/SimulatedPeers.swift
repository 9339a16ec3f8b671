/// The machines of a simulated cluster, by index.
///
/// An array would copy a whole `SimulatedPeer`, which is several kilobytes, to read one property of
/// it. This collection lends the peer instead.
struct SimulatedPeers: RandomAccessCollection, Sendable {
    private var peers: [SimulatedPeer]

    init(_ peers: [SimulatedPeer] = []) { self.peers = peers }

    var startIndex: Int { 0 }
    var endIndex: Int { peers.count }

    subscript(index: Int) -> SimulatedPeer {
        @inline(__always) _read {
            let span = peers.span
            yield span[index]
        }
        @inline(__always) _modify { yield &peers[index] }
    }

    /// Calls `body` with in-place access to a peer.
    ///
    /// The subscript still copies the peer, or its server, in order to pass it to a function or to
    /// call one of its methods. So would this method if it were inlined, because the optimizer could
    /// then no longer tell that nothing else changes the peer during the call.
    @inline(never)
    mutating func withPeer<Value>(at index: Int, _ body: (inout SimulatedPeer) -> Value) -> Value {
        body(&peers[index])
    }

    mutating func append(_ peer: SimulatedPeer) { peers.append(peer) }
}
