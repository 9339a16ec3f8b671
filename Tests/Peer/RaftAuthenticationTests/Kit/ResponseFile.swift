import RaftPOSIX

@testable import RaftAuthentication

/// A file of test vectors for a hash function, in the response format of the NIST CAVP.
struct ResponseFile {
    /// A message, and its digest in hexadecimal digits.
    struct Vector {
        let message: [UInt8]
        let digest: String
    }

    let vectors: [Vector]

    /// Reads the file with this name from `Tests/Peer/Vectors`.
    init(_ name: String) throws {
        let tests = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let file = try FileUtilities.read("/\(tests)/Vectors/\(name).rsp", atMost: 1 << 20)
        var fields: [Substring: Substring] = [:]
        var vectors: [Vector] = []
        for line in file.text.split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: " = ")
            guard parts.count == 2 else { continue }
            fields[parts[0]] = parts[1]
            guard parts[0] == "MD", let bits = fields["Len"].flatMap({ Int($0) }),
                let message = fields["Msg"]
            else { continue }
            vectors.append(
                Vector(
                    message: Array([UInt8](hex: String(message)).prefix(bits / 8)),
                    digest: String(parts[1])))
        }
        self.vectors = vectors
    }
}
