import Testing

@testable import RaftCommandLine

@Suite("Values as people type them")
struct TypedValueTests {
    private static let flag = Flag("--time", .required("TIME"), "how long")
    private static let syntax = ProgramSyntax(
        "tool", "wait", explanation: "Waits.", flags: [flag], sections: [], examples: [])

    private func time(_ text: String, _ unit: TimeUnit) throws -> Duration? {
        guard case .run(let arguments) = try Self.syntax.parse(["--time", text]) else { return nil }
        let range = Duration.milliseconds(1)...Duration.seconds(86_400)
        return try arguments.durationValue(Self.flag, in: range, unit: unit)
    }

    @Test(
        "a duration may have a unit, and a bare number uses the flag's default unit",
        arguments: [
            ("5s", 5_000), ("500ms", 500), ("2m", 120_000), ("24h", 86_400_000), ("1.5s", 1_500),
            ("1m30s", 90_000), ("2min", 120_000), ("5sec", 5_000), ("1h0m1ms", 3_600_001),
        ])
    func times(_ text: String, _ milliseconds: Int) throws {
        #expect(try time(text, .milliseconds) == .milliseconds(milliseconds))
        #expect(try time(text, .seconds) == .milliseconds(milliseconds))
        #expect(try time("7", .milliseconds) == .milliseconds(7))
        #expect(try time("7", .seconds) == .seconds(7))
        #expect(try time("0.5", .seconds) == .milliseconds(500))
    }

    @Test(
        "an invalid duration is rejected with a message that names the default unit",
        arguments: [
            "0", "0s", "-5", "25h", "5 s", "5S", "5M", "5x", "s", "5s3", "1,5s", "..s", "inf",
            "nan",
            "1e99", "9999999999999999999999h", "５s", "5s\u{A0}",
        ])
    func noTimes(_ text: String) {
        let error = #expect(throws: UsageError.self) { try time(text, .milliseconds) }
        #expect(
            error?.description
                == "--time takes a time from 1ms to 24h, where a number alone means milliseconds, "
                + "not \(text == "5s\u{A0}" ? #"5s\u00a0"# : text)")
    }

    @Test(
        "a path with a likely typing error, such as an unexpanded ~ or variable, gets a warning",
        arguments: [
            ("~", "no shell replaced ~; write the whole path"),
            ("~/raft", "no shell replaced ~; write the whole path"),
            ("/etc/raft/~/a.key", "no shell replaced ~; write the whole path"),
            ("~raft/a", "no shell replaced ~raft; write the whole path"),
            ("$HOME/raft", "no shell replaced $HOME; write the whole path"),
            (
                "/srv/${STATE_DIRECTORY}",
                "no shell replaced ${STATE_DIRECTORY}; write the whole path"
            ),
            ("\"/etc/a.json\"", "the quotation marks are part of the name; leave them out"),
            ("a.json\r", "white space at its end belongs to the name; leave it out"),
            (" a.json", "white space at its start belongs to the name; leave it out"),
            (String(repeating: "0123456789abcdef", count: 4), "this is a key, not a path"),
            ("a.json", nil), ("/a b/c~", nil), ("~lock.json", nil), ("/c/$", nil), ("$5/a", nil),
            ("", nil), ("\"", nil),
        ])
    func paths(_ path: String, _ warning: String?) {
        #expect(path.pathWarning { _ in false } == warning)
    }

    @Test("an odd name is no mistake in the part of a path that exists")
    func existingPaths() {
        let exists: (String) -> Bool = ["/", "/a$b/", "/a$b/~", "~old/", " c/"].contains
        for path in ["/a$b/new", "/a$b/~", "~old/new", " c/new"] {
            #expect(path.pathWarning(where: exists) == nil)
        }
        #expect("/a$b/$ID".pathWarning(where: exists)?.hasPrefix("no shell replaced $ID") == true)
    }
}

@Suite("Printable text")
struct PrintableTextTests {
    private static let key = String(repeating: "0123456789abcdef", count: 4)

    @Test(
        "invisible characters, line breaks and terminal controls are escaped",
        arguments: [
            ("good.json\r", #"good.json\r"#), ("a\nb\t", #"a\nb\t"#), ("\u{1B}[2J", #"\u001b[2J"#),
            ("a\u{A0}b\u{200B}", #"a\u00a0b\u200b"#), ("\u{FEFF}", #"\ufeff"#),
            ("\u{10FFFF}\u{10FF80}", #"\xff\x80"#), ("zwölf €", "zwölf €"),
            (#"a\b "c""#, #"a\b "c""#),
        ])
    func escapes(_ text: String, _ printed: String) {
        #expect(text.printable == printed)
        #expect(printed.printable == printed, "it can be printed twice")
    }

    @Test(
        "a secret key in printed text is redacted, even if it is quoted, in upper case or incomplete",
        arguments: [
            ("KEY", "(a key)"), ("KEY\r\n", "(a key)"), ("\"KEY\"", "(a key)"),
            ("01234567 KEY", "(a key)"), ("found KEY!", "found (a key)!"),
            ("key=KEY", "key=(a key)"), ("app@sha256:KEY", "app@sha256:KEY"),
            ("/volumes/KEY/_data", "/volumes/KEY/_data"),
        ])
    func keys(_ text: String, _ printed: String) {
        for key in [Self.key, Self.key.uppercased(), String(Self.key.dropLast(7))] {
            let text = text.with(key)
            let printed = printed.with(key)
            #expect(text.printable == printed)
        }
    }

    @Test("a hash or token that cannot be a key is shown", arguments: [40, 48, 56, 96, 128])
    func otherTokens(digits: Int) {
        let token = String((Self.key + Self.key).prefix(digits))
        for text in [token, "found \(token)"] { #expect(text.printable == text) }
    }
}

extension String {
    fileprivate func with(_ key: String) -> String {
        split(separator: "KEY", omittingEmptySubsequences: false).joined(separator: key)
    }
}
