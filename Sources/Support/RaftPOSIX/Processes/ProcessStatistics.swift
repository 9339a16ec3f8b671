import Glibc

/// The resources that a process has used so far.
package struct ProcessStatistics: Hashable, Sendable {
    /// The processor time of all its threads, in the program and in the system.
    package let processorMicroseconds: UInt64

    /// Its memory that is in RAM, including memory that it shares.
    package let residentBytes: UInt64

    /// Its memory that no other process shares; 0 if this user may not read that.
    package let privateBytes: UInt64

    /// How often its main thread has waited for something: its wake-ups.
    package let voluntarySwitches: UInt64

    /// Reads the statistics of a process.
    ///
    /// - Throws: ``SystemError``, if there is no such process.
    package init(of process: ProcessID) throws(SystemError) {
        let status = Self.parse(try WholeFile.text(of: "/proc/\(process)/status"))
        self.processorMicroseconds = try Self.processorTime(of: process)
        self.residentBytes = (status["VmRSS"] ?? 0) * 1_024
        let memory = Self.parse(
            (try? WholeFile.text(of: "/proc/\(process)/smaps_rollup")) ?? "")
        self.privateBytes =
            1_024 * ((memory["Private_Clean"] ?? 0) + (memory["Private_Dirty"] ?? 0))
        self.voluntarySwitches = status["voluntary_ctxt_switches"] ?? 0
    }

    /// From the process's own clock, which has nanoseconds; `/proc` has hundredths of a second.
    private static func processorTime(of process: ProcessID) throws(SystemError) -> UInt64 {
        var clock = clockid_t()
        let number = unsafe clock_getcpuclockid(process.rawValue, &clock)
        guard number == 0 else {
            throw SystemError(
                call: "clock_getcpuclockid", subject: "\(process)",
                number: ErrorNumber(rawValue: number))
        }
        var time = timespec()
        try retrying("clock_gettime", "\(process)") { unsafe clock_gettime(clock, &time) }
        return UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1_000
    }

    /// Parses lines of the form `Name: number unit`.
    private static func parse(_ text: String) -> [String: UInt64] {
        var values: [String: UInt64] = [:]
        for line in text.split(separator: "\n") {
            let words = line.split(whereSeparator: { $0 == ":" || $0 == " " || $0 == "\t" })
            guard words.count >= 2, let value = UInt64(words[1]) else { continue }
            values[String(words[0])] = value
        }
        return values
    }
}
