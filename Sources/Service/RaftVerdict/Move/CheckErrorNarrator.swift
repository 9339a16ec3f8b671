package import Raft
internal import RaftCommandLine
package import RaftClient
package import RaftWire

/// Tells the user of a command that waits for the service why its health check has not passed.
package struct CheckErrorNarrator {
    private var last: (line: String, machine: NodeID, time: Instant)?

    /// How long a run may fail its check without a remark, because no service is up at once.
    private static let silentStart = Duration.seconds(1)

    /// The shortest time between two lines about one machine, whose output may differ every time.
    private static let repeatInterval = Duration.seconds(5)

    package init() {}

    /// Returns a line with the error of the check on this peer, unless the user has just seen it.
    package mutating func newLine(about peer: StateReport, in view: ClusterView, at now: Instant)
        -> String?
    {
        guard let command = peer.command, command.timeInState >= Self.silentStart,
            let error = command.state == .failingCheck ? command.error : command.uncountedCheckError
        else { return nil }
        let name = view.machines.namesJoinedByAnd([peer.id])
        let line = "the health check has not passed on \(name): it \(error.description.printable)"
        if let last, last.machine == peer.id {
            guard line != last.line, now >= last.time + Self.repeatInterval else { return nil }
        }
        last = (line, peer.id, now)
        return line
    }
}
