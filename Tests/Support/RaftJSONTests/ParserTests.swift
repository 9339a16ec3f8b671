import Testing

@testable import RaftJSON

/// Invalid JSON, with the offset and the expectation that the parser's error should report.
struct InvalidJSON: Sendable, CustomTestStringConvertible {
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
            InvalidJSON("", 0, "a JSON value"), InvalidJSON(" \n ", 3, "a JSON value"),
            InvalidJSON("\u{FEFF}{}", 0, "a JSON value"),
            InvalidJSON("{} {}", 3, "the end of the file"),
            InvalidJSON("[1,]", 3, "a JSON value"), InvalidJSON("[1 2]", 3, "a comma or ]"),
            InvalidJSON(#"{"a":1,}"#, 7, "a key in quotation marks"),
            InvalidJSON("{a:1}", 1, "a key in quotation marks"),
            InvalidJSON(#"{"a" 1}"#, 5, "a colon"),
            InvalidJSON("[1] // note", 4, "the end of the file"),
            InvalidJSON("[nul]", 1, "a JSON value"),
            InvalidJSON("[01]", 2, "a comma or ]"), InvalidJSON("[+1]", 1, "a JSON value"),
            InvalidJSON("[-]", 2, "a digit"), InvalidJSON("[1.]", 3, "a digit"),
            InvalidJSON("[1e+]", 4, "a digit"), InvalidJSON("[.5]", 1, "a JSON value"),
            InvalidJSON("[\"a\nb\"]", 3, "a quotation mark at the end of the text"),
            InvalidJSON(#"["a"#, 3, "a quotation mark at the end of the text"),
            InvalidJSON(#"["\q"]"#, 3, "an escape that JSON knows"),
            InvalidJSON(#"["\u12g4"]"#, 4, "four hexadecimal digits"),
            InvalidJSON(#"["\ud83d"]"#, 8, "a whole character before this"),
            InvalidJSON(deep, 97, "a nesting of at most 32 levels"),
        ])
    func refusals(_ refused: InvalidJSON) {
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
        "looking up a duplicated key returns the first value, and lookups never convert between strings and numbers"
    )
    func fields() throws {
        let value = try JSONParser.parseValue(Array(#"{"a":"1","b":2,"b":3,"c":-1}"#.utf8))
        #expect(["a", "b", "c", "d"].map { value[$0]?.text } == ["1", nil, nil, nil])
        #expect(["a", "b", "c", "d"].map { value[$0]?.number } == [nil, 2, nil, nil])
        #expect(value["a"]?["a"] == nil)
    }

    @Test("a whole number may have a point, and is never rounded")
    func wholeNumbers() {
        let spellings = ["7.00", "9007199254740993.0", "7.01", "7.0e1", "-7.0"]
        #expect(
            spellings.map { JSONValue.number($0).number } == [
                7, 9_007_199_254_740_993, nil, nil, nil,
            ])
    }
}
