import Testing

@testable import RaftJSON

/// Invalid JSON, with the offset and the expectation that the parser's error should report.
struct Refused: Sendable, CustomTestStringConvertible {
    let text: String
    let offset: Int
    let expected: String

    init(_ text: String, _ offset: Int, _ expected: String) {
        self.text = text
        self.offset = offset
        self.expected = expected
    }

    var testDescription: String { "\(text.prefix(20)): \(expected)" }
}

@Suite("Parsing JSON")
struct ParserTests {
    private static let deep = String(repeating: #"[{"a":"#, count: 5_000)

    @Test(
        "valid JSON is parsed, preserving the spelling of numbers and the order of keys",
        arguments: [
            ("null", .null), (" true\r\n", .bool(true)), ("-0.5E+3", .number("-0.5E+3")),
            (#""\ud83d\ude00\/\u00e4""#, .string("😀/ä")), ("[]", .list([])),
            ("[1, []]", .list([.number("1"), .list([])])),
            (
                #"{"b":1,"a":{},"b":2}"#,
                .object([
                    .init(key: "b", value: .number("1")), .init(key: "a", value: .object([])),
                    .init(key: "b", value: .number("2")),
                ])
            ),
        ] as [(String, JSONValue)])
    func values(_ text: String, _ value: JSONValue) throws {
        #expect(try JSONParser.parseValue(Array(text.utf8)) == value)
    }

    @Test(
        "invalid JSON is rejected with the offset of the first wrong byte and what was expected there",
        arguments: [
            Refused("", 0, "a JSON value"), Refused(" \n ", 3, "a JSON value"),
            Refused("\u{FEFF}{}", 0, "a JSON value"), Refused("{} {}", 3, "the end of the file"),
            Refused("[1,]", 3, "a JSON value"), Refused("[1 2]", 3, "a comma or ]"),
            Refused(#"{"a":1,}"#, 7, "a key in quotation marks"),
            Refused("{a:1}", 1, "a key in quotation marks"), Refused(#"{"a" 1}"#, 5, "a colon"),
            Refused("[1] // note", 4, "the end of the file"), Refused("[nul]", 1, "a JSON value"),
            Refused("[01]", 2, "a comma or ]"), Refused("[+1]", 1, "a JSON value"),
            Refused("[-]", 2, "a digit"), Refused("[1.]", 3, "a digit"),
            Refused("[1e+]", 4, "a digit"), Refused("[.5]", 1, "a JSON value"),
            Refused("[\"a\nb\"]", 3, "a quotation mark at the end of the text"),
            Refused(#"["a"#, 3, "a quotation mark at the end of the text"),
            Refused(#"["\q"]"#, 3, "an escape that JSON knows"),
            Refused(#"["\u12g4"]"#, 4, "four hexadecimal digits"),
            Refused(#"["\ud83d"]"#, 8, "a whole character before this"),
            Refused(deep, 97, "no deeper nesting"),
        ])
    func refusals(_ refused: Refused) {
        let problem = #expect(throws: JSONSyntaxError.self) {
            try JSONParser.parseValue(Array(refused.text.utf8))
        }
        #expect(problem?.offset == refused.offset)
        #expect(problem?.expected == refused.expected)
    }

    @Test("a string that is not valid UTF-8 is rejected with the offset at which the string begins")
    func notUTF8() {
        let problem = #expect(throws: JSONSyntaxError.self) {
            try JSONParser.parseValue([0x5B, 0x22, 0xFF, 0x22, 0x5D])
        }
        #expect(problem?.offset == 1)
        #expect(problem?.expected == "text in UTF-8")
    }

    @Test(
        "looking up a field returns its first value, without converting between strings and numbers"
    )
    func fields() throws {
        let value = try JSONParser.parseValue(Array(#"{"a":"1","b":2,"b":3,"c":-1}"#.utf8))
        #expect(["a", "b", "c", "d"].map { value[$0]?.text } == ["1", nil, nil, nil])
        #expect(["a", "b", "c", "d"].map { value[$0]?.number } == [nil, 2, nil, nil])
        #expect(value["a"]?["a"] == nil)
    }
}
