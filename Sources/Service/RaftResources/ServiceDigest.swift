package import RaftCommandLine
internal import RaftPOSIX

extension ParsedArguments {
    /// A short digest of the service's flags and command, which reveals a machine that has missed a
    /// `raftctl update`.
    ///
    /// Peers of different releases are compared, so the digest must not depend on any default, or
    /// on the order in which a release lists its flags.
    package var serviceDigest: String {
        let flags = ServiceOptions.flags.sorted { $0.name < $1.name }.flatMap { flag in
            values(flag).map { value -> String in
                let unit = flag.name == Flag.unit.name ? UnitName(value) : nil
                return "\(flag.name)=\(unit?.description ?? value)"
            }
        }
        let bytes = (flags + ["--"] + (trailingArguments ?? [])).joined(separator: "\0").systemBytes
        // FNV-1a is enough, because nobody gains from a collision.
        let hash = bytes.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return String(hash >> 2, radix: 32)
    }
}
