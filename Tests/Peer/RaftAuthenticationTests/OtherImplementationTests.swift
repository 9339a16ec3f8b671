import Testing

@testable import RaftAuthentication

@Suite("Comparison with Python's implementation")
struct OtherImplementationTests {
    /// Random messages of every length up to four blocks, plus some longer ones, with keys of every
    /// length up to two blocks.
    ///
    /// The bytes differ on each run.
    private static let script = """
        import hashlib, hmac, os
        os.set_blocking(1, True)
        for n in [*range(300), *range(1000, 4000, 97)]:
            m, k = os.urandom(n), os.urandom(n % 150)
            print(k.hex() or '-', m.hex() or '-', hashlib.sha256(m).hexdigest(),
                  hmac.new(k, m, 'sha256').hexdigest())
        """

    @Test(
        "SHA-256 and HMAC give the same results as Python's hashlib and hmac on random bytes",
        .needs("python3"))
    func python() throws {
        let lines = try lines(ofPython: Self.script)
        #expect(lines.count == 331)
        for line in lines {
            let fields = line.split(separator: " ").map(String.init)
            let inputs = fields.prefix(2).map { [UInt8](hex: $0 == "-" ? "" : $0) }
            #expect("\(SHA256.digest(of: inputs[1]))" == fields[2], "\(line)")
            #expect(
                "\(HMAC(key: inputs[0]).authenticationCode(of: inputs[1]))" == fields[3], "\(line)")
        }
    }
}
