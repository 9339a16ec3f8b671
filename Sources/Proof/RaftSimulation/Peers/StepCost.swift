internal import Raft
internal import RaftServer
internal import RaftService

/// How long a processor needs for a step of a peer; the peer takes no other step meanwhile.
struct StepCost: Hashable, Sendable {
    /// For the step itself, for each input and each datagram, and for a KiB that reaches the state
    /// machine; in microseconds.
    let step, item, kibibyte: Int64

    /// The time for a step with this many inputs and this output, in microseconds.
    func time(forInputs inputs: Int, _ output: ServiceOutput) -> Int64 {
        let actions = output.actions.peer
        let items = inputs + output.requests.count + actions.datagrams.count
        let bytes = actions.applied.reduce(0) { $0 + $1.command.count }
        return step + item * Int64(items) + kibibyte * Int64(bytes) / 1_024
    }
}
