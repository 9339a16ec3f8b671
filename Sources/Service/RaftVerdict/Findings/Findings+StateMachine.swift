internal import RaftWire

// The findings about the state machine of a program that uses the RaftPeer library.
extension Finding.Code {
    /// A peer's state machine is stuck in a read, a command or a snapshot.
    package static let stateMachineBlocked = Finding.Code(
        "stateMachineBlocked", .fault, label: .condition("blocked")
    ) {
        Sentence(
            "the state machine on \($0.names) is blocked in a read, a command or a snapshot",
            remedy: "if that lasts, kill the program there, and start it again")
    }

    /// A peer's state machine still has a backlog of commands to apply.
    package static let stateMachineWarming = Finding.Code(
        "stateMachineWarming", .warning, holdsRollout: true, label: .condition("warming")
    ) {
        Sentence(
            "the state machine on \($0.names) is warming, with commands left to apply",
            remedy: "wait")
    }

    /// A peer's state machine cannot produce a usable snapshot, so the log keeps growing.
    package static let snapshotFails = Finding.Code(
        "snapshotFails", .fault, holdsRollout: false,
        detection: .peers { $0.stateMachineFault == .snapshotFails }
    ) {
        Sentence(
            "the Raft log of \($0.names) keeps growing",
            remedy: "find out why snapshot() is empty or over 64 MiB")
    }
}
