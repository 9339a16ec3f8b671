internal import RaftPOSIX

/// A file in the data directory that lists the doubts despite which the service has worked here.
///
/// Without it, a correct spare would get its warning back at every reboot. That is also the only
/// harm if the file is lost, so errors are ignored.
package struct DisprovedDoubtsFile: Sendable {
    private let path: String
    package private(set) var doubts: [String]

    /// How many doubts the file keeps, so that it does not grow with every change of the units.
    private static let capacity = 1_024

    package init(in directory: String) {
        path = "\(directory)/disproved-doubts"
        let text = (try? FileUtilities.text(of: path, atMost: 1 << 20)) ?? ""
        doubts = text.split(separator: "\n").map(String.init)
    }

    mutating func add(_ disproved: [String]) {
        let new = disproved.filter { !doubts.contains($0) }
        guard !new.isEmpty else { return }
        doubts += new
        try? FileUtilities.write(doubts.suffix(Self.capacity).map { $0 + "\n" }.joined(), to: path)
    }
}
