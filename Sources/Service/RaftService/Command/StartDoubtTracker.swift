/// Finds out which doubts about the service's start a proven run has disproved.
///
/// A doubt is something that a unit lacks, but that the start itself might provide. Suppose that
/// `/opt/app/server` is missing on peer 2, and that the service works there anyway, because
/// `ExecStartPre=` unpacks the program. The missing file is then normal for peer 2. A file that
/// disappears only after that start is a new doubt.
struct StartDoubtTracker: Hashable, Sendable {
    private var current: [String] = []

    /// The doubts that the next proven run disproves.
    private var onTrial: [String] = []

    /// The doubts despite which the service has worked on this peer.
    private(set) var disproved: [String] = []

    /// The first doubt that no run has disproved.
    var openDoubt: String? { current.first { !disproved.contains($0) } }

    /// Stores the doubts of a new inspection.
    mutating func update(_ doubts: [String]) { current = doubts }

    /// Follows the service's runs, and must be called in every full step.
    mutating func advance(hasRun: Bool, isProven: Bool) {
        if !hasRun { onTrial = current }
        guard isProven else { return }
        disproved += onTrial.filter { !disproved.contains($0) }
        onTrial = []
    }
}

extension ServiceServer {
    /// The doubts despite which the service has worked on this peer, which the host saves.
    package var disprovedStartDoubts: [String] { command?.startDoubts.disproved ?? [] }
}
