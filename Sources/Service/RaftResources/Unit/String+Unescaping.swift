internal import RaftPOSIX

extension String {
    /// Decodes a path in which `prefix` and a number with this many digits stand for one byte.
    ///
    /// A character can take several escapes. For example, systemd writes `é` as `\xc3\xa9`.
    init(unescaping escaped: some Sequence<UInt8>, prefix: String, digits: Int, radix: Int) {
        var rest = Array(escaped)[...]
        var bytes: [UInt8] = []
        while let first = rest.first {
            let number = rest.dropFirst(prefix.utf8.count).prefix(digits)
            if rest.starts(with: prefix.utf8), number.count == digits,
                let byte = UInt8(String(decoding: number, as: UTF8.self), radix: radix)
            {
                bytes.append(byte)
                rest = rest[number.endIndex...]
            } else {
                bytes.append(first)
                rest = rest.dropFirst()
            }
        }
        self.init(systemBytes: bytes)
    }
}
