import Glibc

/// The resources that a process has used so far.
package struct ProcessStatistics: Hashable, Sendable {
    /// The CPU time that all threads of the process have used, in user mode and in the kernel.
    package let processorMicroseconds: UInt64

    /// The resident memory of the process, including pages that it shares with other processes.
    package let residentBytes: UInt64

    /// The resident memory that the process shares with no other process.
    ///
    /// The value is 0 if the current user may not read this information.
    package let privateBytes: UInt64

    /// The number of voluntary context switches of the main thread, which shows how often the
    /// thread has slept and been woken.
    package let voluntarySwitches: UInt64

    /// Reads the statistics of a process.
    ///
    /// - Throws: ``SystemError``, if there is no such process.
    package init(of process: ProcessID) throws(SystemError) {
        let status = Self.parseNumericFields(try FileUtilities.text(of: "/proc/\(process)/status"))
        self.processorMicroseconds = try Self.processorTime(of: process)
        self.residentBytes = (status["VmRSS"] ?? 0) * 1_024
        let memory = Self.parseNumericFields(
            (try? FileUtilities.text(of: "/proc/\(process)/smaps_rollup")) ?? "")
        self.privateBytes =
            1_024 * ((memory["Private_Clean"] ?? 0) + (memory["Private_Dirty"] ?? 0))
        self.voluntarySwitches = status["voluntary_ctxt_switches"] ?? 0
    }

    /// Returns the CPU time of a process in microseconds.
    ///
    /// It reads the process's CPU clock, which counts nanoseconds, because `/proc` only has
    /// hundredths of a second.
    private static func processorTime(of process: ProcessID) throws(SystemError) -> UInt64 {
        var clock = clockid_t()
        let number = unsafe clock_getcpuclockid(process.rawValue, &clock)
        guard number == 0 else {
            throw SystemError(
                call: "clock_getcpuclockid", subject: "\(process)",
                number: ErrorNumber(rawValue: number))
        }
        var time = timespec()
        try systemCall("clock_gettime", "\(process)") { unsafe clock_gettime(clock, &time) }
        return UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1_000
    }

    /// Parses lines of the form `Name: number unit`.
    private static func parseNumericFields(_ text: String) -> [String: UInt64] {
        var values: [String: UInt64] = [:]
        for line in text.split(separator: "\n") {
            let words = line.split(whereSeparator: { $0 == ":" || $0 == " " || $0 == "\t" })
            guard words.count >= 2, let value = UInt64(words[1]) else { continue }
            values[String(words[0])] = value
        }
        return values
    }
}
