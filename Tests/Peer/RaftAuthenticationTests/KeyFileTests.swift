import Testing

@testable import RaftAuthentication
import Raft

@Suite("The key file")
struct KeyFileTests {
    private let line = String(repeating: "0123456789abcdef", count: 4)

    private func read(_ text: String, mode: UInt32 = 0o640) throws(KeyFileError) -> KeyRing {
        try KeyFile.keys(in: Array(text.utf8), mode: mode)
    }

    @Test(
        "a key file has one key per line, and blank lines and lines that begin with # are ignored")
    func keys() throws {
        let other = String(repeating: "f", count: 64)
        let text = "# the first signs\n\n\(line)\n   \n#\(line)\n\(other)"
        let key = Key(bytes: [UInt8](hex: line))
        #expect(try read(text).keys == [key, Key(0xff)])
        #expect(try read(text).signingKey == key)
    }

    @Test(
        "the parser ignores the case of hex digits, white space around a key, and carriage returns")
    func spellings() throws {
        #expect(try read(line) == read(" \(line.uppercased())\t\r\n"))
        #expect(try read(line) == read("# a comment\r\r\(line)\r"))
    }

    @Test("a key that is formatted as a line of the key file is parsed back as the same key")
    func generated() throws {
        let bytes = Array(UInt8(0)..<32)
        let text = KeyFile.formatKey(bytes)
        #expect(text == "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f")
        #expect(try read(text).keys == [Key(bytes: bytes)])
    }

    @Test(
        "the error for an invalid key file gives the line, what was expected and what was found",
        arguments: [
            (
                "#\n0123\n",
                "line 2: expected a key of 64 hexadecimal digits (raftctl keygen prints one),"
                    + " found 4 digits"
            ),
            (
                String(repeating: "0", count: 65),
                "line 1: expected a key of 64 hexadecimal digits (raftctl keygen prints one),"
                    + " found 65 digits"
            ),
            (
                String(repeating: "0", count: 63) + "g",
                "line 1: expected a key of 64 hexadecimal digits (raftctl keygen prints one),"
                    + " found another character"
            ),
            (
                "# nothing\n",
                "expected 1 to 4 lines with a key each (raftctl keygen prints one), found none"
            ),
            (
                "",
                "expected 1 to 4 lines with a key each (raftctl keygen prints one), found none"
            ),
        ])
    func errors(text: String, description: String) {
        let error = #expect(throws: KeyFileError.self) { try read(text) }
        #expect(error?.description == description)
    }

    @Test("four keys are accepted, and a fifth is refused with its line number")
    func count() throws {
        let four = (0..<4).map { KeyFile.formatKey([UInt8](repeating: $0, count: 32)) }
        let text = four.joined(separator: "\n") + "\n"
        #expect(try read(text) == KeyRing(of: 0, 1, 2, 3))
        let error = #expect(throws: KeyFileError.self) { try read(text + line) }
        #expect(
            error?.description
                == "line 5: expected at most 4 keys (remove those that are not used), found a fifth"
        )
    }

    @Test(
        "a world-readable or world-writable key file is refused",
        arguments: [
            (0o100600, true), (0o100640, true), (0o100660, true), (0o100400, true),
            (0o100644, false), (0o100604, false), (0o100602, false),
        ] as [(UInt32, Bool)])
    func mode(mode: UInt32, isTaken: Bool) {
        if isTaken {
            #expect(throws: Never.self) { try read(line, mode: mode) }
        } else {
            let error = #expect(throws: KeyFileError.self) { try read(line, mode: mode) }
            #expect(
                error?.description
                    == "expected a file that only its owner and group can read (chmod o-rw), found"
                    + " mode \(String(mode & 0o7777, radix: 8))")
        }
    }

    @Test(
        "a key file with random content yields either keys or a short error that does not quote the content"
    )
    func anything() {
        var generator = SplitMix64(seed: 1)
        let alphabet = Array("0123456789abcdefABCDEF#\n\r \tgZ".utf8) + [0, 0x80, 0xff]
        for _ in 0..<2_000 {
            var text: [UInt8] = []
            for _ in 0..<Int.random(in: 0...6, using: &generator) {
                let length = [0, 3, 63, 64, 65].randomElement(using: &generator) ?? 0
                let isKey = Bool.random(using: &generator)
                text += (0..<length).map { _ in
                    isKey
                        ? alphabet[Int.random(in: 0..<22, using: &generator)]
                        : alphabet.randomElement(using: &generator) ?? 0
                }
                text.append(UInt8(ascii: "\n"))
            }
            do {
                #expect(
                    KeyRing.allowedCounts.contains(try KeyFile.keys(in: text, mode: 0).keys.count))
            } catch {
                #expect(!error.description.contains("gZ"))
                #expect(error.description.count < 120)
            }
        }
    }
}
