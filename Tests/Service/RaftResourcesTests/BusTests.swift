import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

/// The messages in these tests were encoded by Jeepney, an independent D-Bus library.
@Suite("The conversation with systemd over D-Bus")
struct BusTests {
    @Test("a call is encoded as another D-Bus library encodes it")
    func encoding() {
        let call = BusCall(
            path: "/a", interface: "b.c", member: "Do", arguments: ["x", ["one", "three"]])
        let expected = """
            6c0100011e000000 0201000039000000 01016f0002000000 2f61000000000000 0201730003000000
            622e630000000000 0301730002000000 446f000000000000 0801670003736173 0000000000000000
            0100000078000000 1200000003000000 6f6e650005000000 746872656500
            """
        #expect(call.encoded(serial: 258) == [UInt8](hexadecimal: expected))
    }

    @Test(
        "a reply in either byte order is decoded, but only when all of its bytes have arrived",
        arguments: [
            """
            6c0200015c000000 020000001d000000 0501750001000000 080167000f617b73 767d716128736173
            2961746200000000 3000000000000000 0200000049640001 7300000003000000 6170700000000000
            030000004d617800 0174000000000000 0100000000010000 0102000013000000 0200000073680000
            0700000002000000 2d63000000000000 01000000
            """,
            """
            420200010000005c 000000020000001d 0501750000000001 080167000f617b73 767d716128736173
            2961746200000000 0000003000000000 0000000249640001 7300000000000003 6170700000000000
            000000034d617800 0174000000000000 0000010000000001 0201000000000013 0000000273680000
            0000000700000002 2d63000000000000 00000001
            """,
        ])
    func decoding(text: String) {
        let bytes = [UInt8](hexadecimal: text)
        for count in 0..<bytes.count {
            var part = bytes.prefix(count)
            #expect(BusMessage(from: &part) == nil)
        }
        // The signature is `a{sv}qa(sas)atb`.
        let body: BusValue = [
            [["Id", "app"], ["Max", 0x100_0000_0001]], 513, [["sh", ["-c"]]], [], 1,
        ]
        var twice = (bytes + bytes)[...]
        #expect((0..<3).map { _ in BusMessage(from: &twice)?.body } == [body, body, nil])
    }

    @Test("a unit's object path escapes a leading digit, and all but letters and digits")
    func objectPath() throws {
        let names = try ["9a-9", "a@b"].map { try unitName($0).objectPath.lastPathComponent }
        #expect(names == ["_39a_2d9_2eservice", "a_40b_2eservice"])
    }

    @Test(
        "a unit's status says how it is doing, how it has ended, and how systemd would restart it")
    func status() throws {
        typealias Change = (inout UnitStatus) -> Void
        let cases: [(state: BusValue, subState: BusValue, Settings, Change)] = [
            (
                "reloading", "reload", ["Result": "success", "RuntimeMaxUSec": .number(.max)],
                { _ in }
            ),
            ("activating", "start", [:], { $0.state = .changing }),
            ("activating", "auto-restart", [:], { $0.state = .awaitingRestart }),
            ("failed", "failed", [:], { $0.state = .inactive }),
            ("active", "", ["Result": "timeout"], { $0.failure = "timeout" }),
            ("active", "", ["ExecMainCode": 1, "ExecMainStatus": 3], { $0.exit = .status(3) }),
            ("active", "", ["ExecMainCode": 2, "ExecMainStatus": 9], { $0.exit = .signal(9) }),
            ("active", "", ["MainPID": 812], { $0.process = 812 }),
            ("active", "", ["NRestarts": 4], { $0.restarts = 4 }),
            ("active", "", ["RestartUSec": 100_000], { $0.restartDelay = .milliseconds(100) }),
            ("active", "", ["RestartUSecNext": 300_000_000], { _ in }),
            (
                "activating", "auto-restart", ["RestartUSecNext": 300_000_000],
                {
                    $0.state = .awaitingRestart
                    $0.grownRestartDelay = .seconds(300)
                }
            ),
            (
                "activating", "auto-restart", ["RestartUSec": 9_000, "RestartUSecNext": 9_000],
                {
                    $0.state = .awaitingRestart
                    $0.restartDelay = .milliseconds(9)
                }
            ),
            ("active", "", ["Restart": "on-failure"], { $0.restartsOnlyAfterFailure = true }),
            (
                "active", "", ["Restart": "on-failure", "RestartForceExitStatus": [[0], []]],
                { _ in }
            ),
            ("active", "", ["RuntimeMaxUSec": 1], { $0.hasRuntimeLimit = true }),
            ("active", "", ["Type": "forking"], { $0.isForking = true }),
        ]
        for (state, subState, settings, change) in cases {
            var expected = UnitStatus("app.service", .active)
            change(&expected)
            let status = UnitStatus(
                try unitName("app"), SystemdUnitState(state.text, subState.text)
            ) {
                settings[$0] ?? []
            }
            #expect(status == expected)
        }
    }
}
