import RaftConfiguration
import Testing

private let noComments = #"JSON has no comments; write "_comment": "..." instead"#

@Suite("Invalid JSON is rejected with its position")
struct InvalidJSONTests {
    @Test(
        "a JSON syntax error gives the line and the column",
        arguments: [
            InvalidConfiguration(
                file: "{\n  \"cluster\": \"demo\"\n  \"peers\": []\n}",
                #"line 3, column 3: expected a comma or }, found "\"""#),
            InvalidConfiguration(
                file: "{\r\n  \"cluster\": \"demo\"\r\n  \"peers\": []\r\n}",
                #"line 3, column 3: expected a comma or }, found "\"""#),
            InvalidConfiguration(
                file: "{\r  \"ö\": 1 true",
                #"line 2, column 10: expected a comma or }, found "true""#),
            InvalidConfiguration(
                file: "{ \"a\": [1, 2",
                "line 1, column 13: expected a comma or ], found the end of the file"),
            InvalidConfiguration(
                file: "{} {}", #"line 1, column 4: expected the end of the file, found "{""#),
            InvalidConfiguration(
                file: #"{"a" 1}"#, #"line 1, column 6: expected a colon, found "1""#),
            InvalidConfiguration(
                file: #"{"a": nul}"#, #"line 1, column 7: expected a JSON value, found "nul""#),
            InvalidConfiguration(
                file: "{\"a\": \"b\r\n}",
                "line 1, column 9: expected a quotation mark at the end of the text, "
                    + "found the end of the line"),
            InvalidConfiguration(
                file: #"{"a": "b"#,
                "line 1, column 9: expected a quotation mark at the end of the text, "
                    + "found the end of the file"),
            InvalidConfiguration(
                file: String(repeating: #"{"a":"#, count: 33) + "1",
                #"line 1, column 166: expected a nesting of at most 32 levels, found "1""#),
        ])
    func position(_ invalid: InvalidConfiguration) {
        let error = #expect(throws: ConfigurationError.self) { try configuration(invalid.json) }
        #expect(error?.description == "cluster.json: " + invalid.message)
    }

    @Test(
        "common JSON errors, such as comments and trailing commas, get specific messages",
        arguments: [
            InvalidConfiguration(file: "", "the file is empty"),
            InvalidConfiguration(file: " \r\n ", "the file is empty"),
            InvalidConfiguration(
                file: "---\ncluster: demo",
                #"line 1, column 1: expected {, because the file must be JSON, found "-""#),
            InvalidConfiguration(
                file: "\ncluster: demo",
                #"line 2, column 1: expected {, because the file must be JSON, found "cluster""#),
            InvalidConfiguration(
                file: "```json\n{}",
                #"line 1, column 1: expected {, because the file must be JSON, found "`""#),
            InvalidConfiguration(
                file: "{\n  \"peers\": [\r\n    1,\n  ]\n}",
                "line 3, column 6: remove the comma before ]"),
            InvalidConfiguration(
                file: #"{"cluster": "zwölf" ,}"#, "line 1, column 21: remove the comma before }"),
            InvalidConfiguration(file: #"{"a": 7 // x"#, "line 1, column 9: \(noComments)"),
            InvalidConfiguration(file: #"{"a": 7, /* x */}"#, "line 1, column 10: \(noComments)"),
            InvalidConfiguration(file: "# x\n{}", "line 1, column 1: \(noComments)"),
            InvalidConfiguration(
                file: "{'a': 1}",
                #"line 1, column 2: expected a straight quotation mark ("), found "'""#),
            InvalidConfiguration(
                file: "{“a”: 1}",
                #"line 1, column 2: expected a straight quotation mark ("), found "“", "#
                    + "a left double quotation mark"),
            InvalidConfiguration(
                file: "{\n\u{A0} \"a\": 1}",
                #"line 2, column 1: expected a key in quotation marks, found "\u00a0", "#
                    + "a no-break space"),
            InvalidConfiguration(
                file: #"{"id": 01}"#,
                #"line 1, column 8: expected a number without a zero in front, found "01""#),
        ])
    func commonErrors(_ invalid: InvalidConfiguration) { position(invalid) }

    @Test(
        "an error never shows a secret key, wherever that key appears in the file",
        arguments: [
            InvalidConfiguration(
                file: "KEY", "expected the configuration of a cluster, found a file with keys"),
            InvalidConfiguration(
                file: "# new\r\nKEY\r\n",
                "expected the configuration of a cluster, found a file with keys"),
            InvalidConfiguration(
                file: #"{"keyFile": KEY}"#, "line 1, column 14: expected a comma or }, found a key"),
            InvalidConfiguration(
                file: #"{"KEY": 1}"#, "(a key): unknown key; \(note) \(allKeys)"),
            InvalidConfiguration(
                "cluster", #"["KEY"]"#, #"cluster: expected \#(clusterName), found ["(a key)"]"#),
            InvalidConfiguration(
                "cluster", #""KEY 1""#, #"cluster: expected \#(clusterName), found (a key)"#),
        ])
    func keys(_ invalid: InvalidConfiguration) {
        let key = String(repeating: "0123456789ABCDEF", count: 4)
        let json = invalid.json.split(separator: "KEY", omittingEmptySubsequences: false)
            .joined(separator: key)
        let message = invalid.message.split(separator: "KEY", omittingEmptySubsequences: false)
            .joined(separator: "(a key)")
        position(InvalidConfiguration(file: json, message))
    }

    @Test("invalid UTF-8 is reported with its position and the advice to save the file as UTF-8")
    func notUTF8() {
        let latin1 = Array("{\n\"_note\": \"f".utf8) + [0xFC] + Array("r uns\"}".utf8)
        for (json, location) in [
            (latin1, "line 2, column 12"), ([0x7B, 0xFC], "line 1, column 2"),
        ] {
            let error = #expect(throws: ConfigurationError.self) {
                try ClusterConfiguration(json: json, fileName: "x.json")
            }
            #expect(
                error?.description
                    == "x.json: \(location): this character is not in UTF-8: save the file as UTF-8"
            )
        }
    }

    @Test(
        "JSON that is not an object is rejected",
        arguments: ["[]", "7", "-1.5E-3", "true", "null", #""\ud83d\ude00""#])
    func noObject(_ json: String) {
        let error = #expect(throws: ConfigurationError.self) { try configuration(json) }
        let found = json.hasPrefix("\"") ? "\"😀\"" : json
        #expect(
            error?.description
                == "cluster.json: expected an object with the keys cluster and peers, found \(found)"
        )
    }
}
