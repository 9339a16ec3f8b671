/// The Linux signal that asks the service's command to stop (`--stop-signal`).
package struct StopSignal: Hashable, Sendable {
    /// The signal's number, from 1 to 64.
    package let number: UInt32

    /// SIGTERM, which nearly every program expects.
    package static let terminate = StopSignal(number: 15)

    /// The names of the signals, beginning with number 1.
    private static let names = [
        "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2",
        "PIPE", "ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG",
        "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO", "PWR", "SYS",
    ]

    /// The signals that suspend or resume a process, and therefore cannot end it.
    private static let jobControlSignals = ["CONT", "STOP", "TSTP", "TTIN", "TTOU"]

    /// The numbers of the real-time signals, which have no fixed meaning.
    ///
    /// The C library reserves 32 and 33 for itself.
    private static let realTime: ClosedRange<UInt32> = 34...64

    private init(number: UInt32) { self.number = number }

    /// Parses a signal in the forms that `docker stop --signal` accepts, such as `SIGQUIT`, `QUIT`,
    /// `3` or `SIGRTMIN+3`.
    ///
    /// - Returns: `nil` if there is no such signal, or if the signal cannot end a process.
    package init?(_ text: String) {
        let upper = text.uppercased()
        let name = upper.hasPrefix("SIG") ? String(upper.dropFirst(3)) : upper
        let number = UInt32(text) ?? Self.names.firstIndex(of: name).map { UInt32($0) + 1 }
        guard let number = number ?? Self.realTimeSignalNumber(named: name), number > 0 else {
            return nil
        }
        guard number <= Self.names.count || Self.realTime.contains(number) else { return nil }
        self.number = number
        guard !Self.jobControlSignals.contains(self.name) else { return nil }
    }

    private static func realTimeSignalNumber(named name: String) -> UInt32? {
        if name == "RTMIN" { return realTime.lowerBound }
        if name == "RTMAX" { return realTime.upperBound }
        guard let distance = UInt32(name.dropFirst(6)), distance < realTime.count else {
            return nil
        }
        if name.hasPrefix("RTMIN+") { return realTime.lowerBound + distance }
        return name.hasPrefix("RTMAX-") ? realTime.upperBound - distance : nil
    }

    private var name: String {
        number <= Self.names.count
            ? Self.names[Int(number) - 1] : "RTMIN+\(number - Self.realTime.lowerBound)"
    }
}

extension StopSignal: CustomStringConvertible {
    /// The name of the signal, such as `SIGTERM`.
    package var description: String { "SIG\(name)" }
}
