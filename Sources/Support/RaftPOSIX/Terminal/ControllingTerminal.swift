import Glibc

/// Lends the terminal on standard input to a child, which has a process group of its own and could
/// otherwise not ask the user anything.
package enum ControllingTerminal {
    /// Whether standard input is a terminal, in whose foreground this process runs.
    package static var isOwnedByThisProcess: Bool { tcgetpgrp(STDIN_FILENO) == getpgrp() }

    /// Brings a process group to the foreground, where it also gets the signal of Ctrl-C.
    package static func give(to group: ProcessID) {
        tcsetpgrp(STDIN_FILENO, group.rawValue)
        // The group is stopped if it has tried to use the terminal a moment earlier.
        _ = group.sendToGroup(.resume)
    }

    package static func takeBack() {
        // Without this, the kernel would stop a process that makes the call from the background.
        let action = signal(SIGTTOU, SIG_IGN)
        tcsetpgrp(STDIN_FILENO, getpgrp())
        _ = signal(SIGTTOU, action)
    }
}
