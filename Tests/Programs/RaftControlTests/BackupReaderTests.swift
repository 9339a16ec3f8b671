import RaftStore
import Testing

@testable import ExampleViews
@testable import RaftControl

@Suite("Parsing the input file of raftctl import")
struct BackupReaderTests {
    private static let good = #"{"key":"a","value":"1"}"#

    private func read(_ bytes: [UInt8]) throws -> [BackupLine] {
        try BackupReader(bytes, of: "f").lines
    }

    private func problem(_ bytes: [UInt8]) -> StoreProblem? {
        #expect(throws: StoreProblem.self) { _ = try read(bytes) }
    }

    @Test(
        "concatenated backups are parsed the same in UTF-8 and UTF-16, and with any line ending",
        arguments: ["\n", "\r\n", "\r", "\n \t\n"], ["", "\u{FEFF}"])
    func spellings(end: String, mark: String) throws {
        let text = mark + Self.good + end + mark + #"{"key":"ü","value":"😀","other":1}"# + end
        let encodings: [[UInt8]] = [
            Array(text.utf8), text.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] },
            text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 255)] },
        ]
        for bytes in encodings {
            guard !mark.isEmpty || bytes == encodings[0] else {
                #expect(
                    problem(bytes)?.message
                        == "f: the file was cut short, or is not UTF-8: save it as UTF-8")
                continue
            }
            let lines = try read(bytes)
            #expect(lines.map { "\($0.key)" } == ["a", "ü"])
            #expect(lines.map(\.value) == [Array("1".utf8), Array("😀".utf8)])
        }
    }

    @Test(
        "an extra \"flags\" field does not make a backup line count as a Consul export",
        arguments: [
            (#"{"key":"c","flags":0,"value":"42"}"#, "42"),
            (#"{"key":"c","flags":"rw","value":"test"}"#, "test"),
            (#"{"key":"c","value":"test","flags":0}"#, "test"),
            (#"{"key":"c","flags":0,"value":"test","owner":"me"}"#, "test"),
        ])
    func ownFlags(line: String, value: String) throws {
        #expect(try read(Array(line.utf8)).map(\.value) == [Array(value.utf8)])
    }

    @Test(
        "the error for a malformed backup line gives the line number and says what is wrong",
        arguments: [
            (#"{"key":"c","flags":0,"value":null}"#, ": flags shows that this is Consul's"),
            (#"{"key":"c","flags":0,"value":"NDI="}"#, ": flags shows that this is Consul's"),
            (#"{"key":"Yw==","create_revision":2,"value":"NDI="}"#, ": create_revision shows"),
            (#"{"key":"c","value":"41","value":"42"}"#, ": value is there twice"),
            (#"{"key":"c","key":"d","value":"1"}"#, ": key is there twice"),
            (#"{"key":"c","value":"1","value64":"NDI="}"#, ": the line has both value and value64"),
            (#"{"key":"c","value":42}"#, ": value is a number: write it in quotation marks"),
            (#"{"key":"c","value":{}}"#, ": value is not a string"),
            (#"{"key":"c","value64":"NDI"}"#, ": value64 is padded Base64"),
            ("[\n", ": this is one JSON document"), ("{\n", ": this is one JSON document"),
            (#"{"kvs":[{"key":"Yw=="}]}"#, ": this is one JSON document"),
            (#"{"key":"ü","value":"C:\users\x"}"#, #", column 23: \users is no valid escape"#),
            (#"{"key":"c","value":"\x"}"#, #", column 21: \x is no valid escape"#),
            (#"{"key":"b","val"#, ": the file ends in the middle of a line"),
            (#"{"key":"b","value":"\u00"#, ": the file ends in the middle of a line"),
            (#"{"key":"b","value":"1"},"#, ", column 24: expected the end of the line"),
            (#"{"key":"b"}"#, #": expected {"key":"…","value":"…"}"#),
            ("b=1", #": expected {"key":"…","value":"…"}"#), (good, ": the key comes twice"),
            (#"{"key":"","value":""}"#, ": the key is empty"),
        ])
    func malformedLines(line: String, words: String) {
        let problem = problem(Array("\r\n\(Self.good)\r\n\(line)".utf8))
        #expect(problem?.message.hasPrefix("f, line 3\(words)") == true, "\(problem as Any)")
        #expect(problem?.kind == .badRequest)
    }

    @Test(
        "a Latin-1, UTF-32 or compressed backup file is rejected with an error that explains the problem"
    )
    func encodings() {
        let latin = Array(#"{"key":"a","value":"M"#.utf8) + [0xFC] + Array("ller\"}\n".utf8)
        #expect(
            problem(latin)?.message.hasPrefix("f, line 1, column 22: this character is not UTF-8")
                == true)
        #expect(
            problem([0xFF, 0xFE, 0, 0])?.message
                == "f: the file was cut short, or is not UTF-8: save it as UTF-8")
        #expect(
            problem([0x1F, 0x8B, 8, 0])?.message == "f: the file is compressed: unpack it first")
    }

    @Test("a backup is rejected if a line, a value or the total size exceeds its limit")
    func limits() throws {
        func line(_ number: Int, _ bytes: Int) -> [UInt8] {
            Array(
                #"{"key":"\#(number)","value":"\#(String(repeating: "x", count: bytes))"}\#n"#.utf8)
        }
        #expect(problem(line(1, 65_537))?.message == "f, line 1: a value has at most 65536 bytes")
        let long = problem(line(1, 1 << 20))
        #expect(long?.message.hasPrefix("f, line 1: the line is longer than 1 MiB;") == true)
        let full = problem((1...65).flatMap { line($0, 65_536) })
        #expect(full?.kind == .full)
        #expect(full?.message.hasPrefix("f, line 64: ") == true)
    }

    @Test(
        "a backup is rejected as truncated if it has fewer keys than it declares"
    )
    func count() throws {
        let lines = ["x", "y", "z"].map { #"{"key":"\#($0)","value":"","exportedKeys":3}\#n"# }
        #expect(try read(Array((lines.joined() + Self.good).utf8)).count == 4)
        for missing in lines.indices {
            let rest = lines.filter { $0 != lines[missing] }.joined() + Self.good
            let message = problem(Array(rest.utf8))?.message
            #expect(message?.hasPrefix("f: the file is cut: it has 2 of the 3 keys") == true)
        }
    }

    @Test("a line is called cut off only if the file ends inside it")
    func cutLines() {
        func message(_ text: String) -> String? { problem(Array(text.utf8))?.message }
        verify(message("{"), is: "f, line 1: the file ends in the middle of a line")
        verify(
            message("{\"key\":\"b\",\n"),
            is: "f, line 1, column 12: expected a key in quotation marks")
        verify(message(#"{"key":x}"#), is: "f, line 1, column 8: expected a JSON value")
        verify(message(#"{"key":xxxxxx"#), is: "f, line 1, column 8: expected a JSON value")
        verify(
            message(#"{"key":"b","value":"1"}x"#),
            is: "f, line 1, column 24: expected the end of the line")
        verify(
            message(#"{"key":"b","value":true}"#),
            is: "f, line 1: value is true: write it in quotation marks")
        verify(
            message(#"{"key":"b","flags":0}"#),
            is: """
                f, line 1: flags shows that this is Consul's export, and its Base64 belongs \
                in value64; convert it with jq -c '{key, value64: (.value // "")}'
                """)
        verify(
            message(#"{"key":"b","flags":0,"value":7}"#),
            is: "f, line 1: value is a number: write it in quotation marks")
        verify(
            message(#"{"value":"b"}"#),
            is: #"f, line 1: expected {"key":"…","value":"…"}, but key is missing or null"#)
    }
}
