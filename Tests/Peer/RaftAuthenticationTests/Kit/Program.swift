import RaftPOSIX

/// The lines that a Python script prints.
func lines(ofPython script: String) throws -> [String] {
    var pipe = try Pipe()
    let reader = pipe.takeReader()
    var child = try python(script, writingTo: pipe.takeWriter())
    let output = try everything(from: reader)
    // If the script fails, the caller finds lines missing.
    _ = try child.wait()
    return output.text.split(separator: "\n").map(String.init)
}

/// Starts the script and closes this process's copy of the write end.
private func python(
    _ script: String, writingTo writer: consuming FileDescriptor
) throws -> ChildProcess {
    try ChildProcess(
        LaunchConfiguration("python3", ["-c", script], standardOutput: writer.rawValue))
}

private func everything(from reader: borrowing FileDescriptor) throws -> [UInt8] {
    var bytes: [UInt8] = []
    while true {
        switch try reader.read(maximumBytes: 65_536) {
        case .bytes(let more): bytes += more
        case .wouldBlock: _ = try Poll.wait(for: [reader.rawValue], until: nil)
        case .ended: return bytes
        }
    }
}
