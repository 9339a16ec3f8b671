internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftClient
internal import RaftConfiguration

extension Flag {
    fileprivate static let yes = Flag("--yes", "do not ask first; required without a terminal")
}

extension Command {
    /// The `raftctl rehearse` command, which proves that the service works on the other machines.
    package static let rehearse = Command(
        syntax: CommandSyntax(
            "rehearse", "run the service on each machine in turn, to prove that it works there",
            explanation: """
                Moves the service to each MACHINE, waits until it works there, and finally moves it
                back. Without names, it takes all followers except witnesses and drained machines.
                It prints a table with the time that each move took, or the reason why the service
                does not work there. In a cluster without a service, it moves only the leadership.
                If only an address moves, it tests that each machine takes the address and passes
                its health check, but not that your server listens at that address.

                Each move interrupts the service, and real clients reach each machine's data. So
                the command asks first, unless you give --yes.

                After a failure, it brings the service back to a working machine before it goes on,
                and stops if it cannot. A machine that is down, or is known to be unable to run the
                service, counts as failed without a move. Ctrl-C ends the rehearsal. It moves the
                service back if a run has just failed, and otherwise prints how to. If somebody runs
                raftctl pause meanwhile, the rehearsal ends, and leaves the service where it is.

                Exits with 0 only if the service worked on every machine, and is back. It refuses
                with 1 if the service does not work to begin with, or is paused.

                This command needs the key file, unless all peers are on this machine.
                """,
            flags: [.yes], operands: [.init("MACHINE", isOptional: true, isRepeated: true)],
            examples: ["raftctl rehearse", "raftctl rehearse db3 --yes --json"])
    ) { context in
        let client = try context.makeClient()
        let context = context.withDefaultTimeout(.seconds(2)).extendingDefaultTimeout(
            forElectionTimeouts: 1, of: client.configuration.timing)
        let named = try context.arguments.operands.map { try context.peerID(named: $0, client) }
        var rehearsal = try Rehearsal(of: named, context, client)
        if !context.arguments.has(.yes) {
            try context.askForConsent(to: rehearsal)
            // The user may have taken a long time to answer.
            rehearsal = try Rehearsal(of: rehearsal.targets, context, client)
        }
        context.console.signals?.ignoreHangUp()
        let problem = try rehearsal.run()
        // The ssh connection may have ended with the first move.
        try? context.write(json: rehearsal.json, lines: rehearsal.tableLines)
        if let problem { throw CommandError(problem) }
        return .done
    }
}

extension CommandContext {
    /// Says what a rehearsal costs, and throws unless the user agrees.
    fileprivate func askForConsent(to rehearsal: Rehearsal) throws {
        guard let readAnswer = console.readAnswer else {
            throw arguments.usageError(
                "each move of a rehearsal interrupts the clients; without a terminal, add --yes")
        }
        console.writeToStandardError("\(rehearsal.warning)\nGo on? [y/N] ")
        let answer = (readAnswer() ?? "").lowercased().filter { !$0.isWhitespace }
        guard answer == "y" || answer == "yes" else { throw CommandError("nothing was moved") }
    }
}
