import Glibc
import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

/// Compares the driver's D-Bus calls, files, kills and events with `Tests/Service/UnitTranscripts`.
///
/// After an intended change, run this test with `RAFT_RECORD=1`, and read the difference.
@Suite("What the driver does with each kind of unit", .needsRight(to: .createNamespaces))
struct UnitTranscriptTests {
    typealias Unit = UnitTranscript.Unit
    typealias Step = UnitTranscript.Step

    private static let server = Unit([:], "server", "worker")
    private static let container = Unit(["ExecStop": command("docker stop app")], "docker")
    private static let wrapped = Unit(UnitRig.stopCommand, "sh", "docker")
    private static let mount = Unit(UnitRig.oneshot + UnitRig.stopCommand)
    private static let initScript = Unit(
        [
            "Type": "forking", "RemainAfterExit": 1, "MainPID": 0,
            "ExecStart": [[0, 0, 0, 0, 0, 0, 0, .number(FakeMachine.firstProcess)]],
        ], FakeMachine.nameless)

    static let services: KeyValuePairs<String, [Unit]> = [
        "A server": [server],
        "A server with ExecStopPost=": [
            Unit(["ExecStopPost": command("virsh destroy a")], "sleep")
        ],
        "A server in another control group": [Unit([:], "su", "server@user.slice")],
        "An init script": [initScript],
        "A container": [container],
        "A container under a shell": [wrapped],
        "A one-shot unit with ExecStop=": [mount],
        "A one-shot unit without ExecStop=": [Unit(UnitRig.oneshot)],
        "A container and a server": [container, server],
        "An init script and a container under a shell": [initScript, wrapped],
    ]

    private static let start: [Step] = [.perform(.openGate(Term(7))), .ask(.start)]
    private static let run = start + [.change("it runs", [:]), .ask(.queryStatus)]
    private static let kill = Step.perform(.kill)
    private static let search = Step.perform(.searchForWork)
    private static let stop = Step.ask(.stop(resets: true))
    private static let exit = Step.change("its processes end", [:], processes: [])
    private static let starting: Settings = ["ActiveState": "activating", "SubState": "start-post"]

    private static func end(_ description: String = "it stops", _ settings: Settings = [:])
        -> [Step]
    {
        [
            .change(description, UnitRig.inactive + settings, processes: []),
            .ask(.queryStopProgress(resets: false)), kill, .perform(.finish),
        ]
    }

    private static func stopCommand(exitingWith status: BusValue) -> Settings {
        ["ExecStop": [[0, 0, 0, 0, 0, 0, 0, 0, 1, status]]]
    }

    static let scenarios: KeyValuePairs<String, [[Step]]> = [
        "stop": [run, [.perform(.shutGate), stop], end()],
        "stop-timeout": [
            run, [.perform(.shutGate)], end("its stop times out", ["Result": "timeout"]),
        ],
        "kill": [
            run, [kill, .change("it is stopping", UnitRig.stopping, processes: ["docker"])],
            [stop, kill], end(),
        ],
        "stop-command": [
            run, [kill], end("an ExecStop= succeeds", stopCommand(exitingWith: 0)),
            run, [kill], end("an ExecStop= fails", stopCommand(exitingWith: 1)),
        ],
        "silence": [
            run, [search, exit, .perform(.inspectControlGroups), search],
            [.guardDies, search, kill, search],
        ],
        "reconnection": [run, [.connectionBreaks, kill, stop, .connectionBreaks, stop], end()],
        "fresh-driver": [
            start, [.change("it is starting", starting), .ask(.queryStatus), .guardDies, kill],
            end(),
            run, [kill, exit, .guardDies, kill], end(),
            run, [.daemonRestarts, .perform(.shutGate), stop, kill], end(),
        ],
    ]

    @Test("the driver does what the transcripts say")
    func transcripts() async {
        await #expect(processExitsWith: .success) { try Self.compareTranscripts() }
    }

    private static func compareTranscripts() throws {
        let folder = #filePath.split(separator: "/").dropLast(2).joined(separator: "/")
        // The checkout may lie in a directory that a fake machine hides.
        try #require(unsafe chdir("/\(folder)/UnitTranscripts") == 0)
        var transcript = UnitTranscript()
        for (name, steps) in scenarios {
            for (title, units) in services {
                try transcript.play(Array(steps.joined()), with: units, title: title)
            }
            try compare(transcript.takeText(), with: "\(name).txt")
        }
        try compare(transcript.calls, with: "calls.txt")
    }

    private static func compare(_ text: String, with file: String) throws {
        if Environment.inherited["RAFT_RECORD"] == "1" { try FileUtilities.write(text, to: file) }
        let isAsRecorded = try FileUtilities.read(file, atMost: .max).elementsEqual(text.utf8)
        #expect(isAsRecorded, "to see how \(file) differs, set RAFT_RECORD=1, and run git diff")
    }
}
