internal import Raft
internal import RaftServer
internal import RaftService

/// The processor time that a simulated peer needs for a step, during which it takes no other step.
struct StepCost: Hashable, Sendable {
    /// The fixed cost of a step, in microseconds.
    let perStep: Int64

    /// The cost of each input and each outgoing datagram, in microseconds.
    let perItem: Int64

    /// The cost of each KiB of commands that is applied to the state machine, in microseconds.
    let perKibibyte: Int64

    /// Returns the time that a step with this many inputs and this output takes, in microseconds.
    func microseconds(forInputs inputs: Int, _ output: ServiceOutput) -> Int64 {
        let actions = output.actions.peer
        let items = inputs + output.immediateDatagrams.count + actions.datagrams.count
        let bytes = actions.applied.reduce(0) { $0 + $1.command.count }
        return perStep + perItem * Int64(items) + perKibibyte * Int64(bytes) / 1_024
    }
}
