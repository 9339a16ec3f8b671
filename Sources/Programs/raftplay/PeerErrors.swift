import RaftJSON
import RaftPOSIX
import RaftText

/// Passes the errors that one peer logs on to the terminal, except for an expected one.
final class PeerErrors {
    /// A leader in a minority cannot commit, which is what "Split the network" is meant to show.
    private static let expectedEvent = "storeStalled"

    private let reader: FileDescriptor
    private let writer: FileDescriptor
    private var unprinted: [UInt8] = []

    init() throws(SystemError) {
        var pipe = try Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
    }

    /// The standard error for a `raftd` that runs with `--log-format json`.
    var descriptor: CInt { writer.rawValue }

    /// Prints the complete lines that have arrived, each after `prefix`.
    func printWaitingLines(after prefix: String) throws(SystemError) {
        while case .bytes(let bytes) = try reader.read(maximumBytes: 4_096) { unprinted += bytes }
        for line in unprinted.removeCompleteLines() {
            let fields = try? JSONParser.parseValue(line)
            guard fields?["event"]?.text != Self.expectedEvent else { continue }
            // The report of a crash is not JSON.
            let message = fields?["message"]?.text ?? String(decoding: line, as: UTF8.self)
            StandardStream.error.write("\(prefix)\(message)\n")
        }
    }
}
