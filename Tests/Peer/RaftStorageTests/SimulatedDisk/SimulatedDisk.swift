import RaftPOSIX

/// A disk that fails or stops at a chosen call and tracks unflushed data.
final class SimulatedDisk {
    /// What happens at one call.
    enum Fault: Hashable {
        /// The process is killed, or the power fails, just before the call.
        case stop

        /// Like `stop`, but halfway through the call.
        case stopHalfway

        /// The call fails, having done half of its work.
        case fail(ErrorNumber)
    }

    var image: DiskImage

    /// The number of free bytes that the disk reports.
    ///
    /// Writes succeed regardless of this value.
    var freeBytes: Int?

    /// Whether every call fails, except those that only read.
    var isReadOnly = false

    /// A change that another program makes just before the call with the given index.
    var interference: (call: Int, act: (inout DiskImage) -> Void)?

    /// The calls so far, by name.
    private(set) var calls: [String] = []

    private let fault: (call: Int, Fault)?
    private var isStopped = false
    private var locked: Set<Int> = []
    private var choices: Choices

    /// Creates a disk from `image`, with an optional fault at a zero-based call index.
    init(
        _ image: DiskImage = DiskImage(), _ fault: (call: Int, Fault)? = nil, seed: UInt64 = 0
    ) {
        self.image = image
        self.fault = fault
        choices = Choices(seed)
    }

    func call<Answer>(
        _ name: String, _ body: (inout DiskImage) throws(SystemError) -> Answer,
        orHalf half: (inout DiskImage, inout Choices) -> Void = { _, _ in }
    ) throws(SystemError) -> Answer {
        guard !isStopped else { throw SystemError(call: "stopped", number: .interrupted) }
        if let interference, interference.call == calls.count { interference.act(&image) }
        calls.append(name)
        if isReadOnly, !name.hasPrefix("read") {
            throw SystemError(call: name, number: .readOnlyFileSystem)
        }
        guard let fault, fault.call == calls.count - 1 else { return try body(&image) }
        switch fault.1 {
        case .stop, .stopHalfway:
            if fault.1 == .stopHalfway { half(&image, &choices) }
            isStopped = true
            throw SystemError(call: "stopped", number: .interrupted)
        case .fail(let number):
            half(&image, &choices)
            throw SystemError(call: name, subject: "/simulated", number: number)
        }
    }

    func lock(_ directory: Int) -> Bool { locked.insert(directory).inserted }

    func unlock(_ directory: Int) { locked.remove(directory) }
}
