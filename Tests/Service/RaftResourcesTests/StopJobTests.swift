import Testing

@testable import RaftResources

/// The signals in these tests come in the order in which systemd 252 sends them.
@Suite struct StopJobTests {
    enum Signal {
        /// The unit's state, its job, and the time of its last start.
        case app(String, job: UInt64 = 0, start: UInt64 = 1)
        /// The state and the job of the unit in `BindsTo=`.
        case bound(String, job: UInt64 = 0)
        case removed(UInt64, String = "done")
    }

    private static let stop: [Signal] = [.app("active", job: 7), .app("inactive", job: 7)]

    private static let stories: [(name: String, signals: [Signal], isStop: Bool)] = [
        ("a stop", stop + [.removed(7), .app("inactive")], true),
        ("a stop after a crash", [.app("failed"), .app("failed", job: 7), .removed(7)], true),
        ("a stop of the bound unit", [.bound("inactive", job: 6)] + stop + [.removed(7)], true),
        ("a stop and a start", stop + [.removed(7), .app("active", start: 2)], false),
        ("a clean exit", [.app("deactivating"), .app("inactive")], false),
        ("try-restart after a crash", [.app("failed"), .removed(7)], false),
        ("a reload", [.app("reloading", job: 7), .app("active", job: 7), .removed(7)], false),
        (
            "a restart that lacks a dependency", stop + [.removed(6), .removed(7, "dependency")],
            false
        ),
        (
            "a restart whose condition fails",
            stop + [.app("inactive", job: 7, start: 2), .removed(7)], false
        ),
        (
            "a start of an unloaded unit whose condition fails",
            [.app("inactive"), .app("inactive", job: 7, start: 2), .removed(7)], false
        ),
        (
            "a crash of the bound unit",
            [.bound("failed")] + stop + [.removed(7), .app("inactive")], false
        ),
        (
            "a stop after a crash of the bound unit",
            [.bound("failed")] + stop + [.removed(7), .app("inactive"), .bound("inactive")]
                + [.app("inactive", job: 8), .removed(8)], true
        ),
    ]

    @Test("only somebody's stop counts, and it is reported once", arguments: stories)
    func story(name: String, signals: [Signal], isStop: Bool) throws {
        var tracker = StopJobTracker(try unitName("app"))
        func takeStop() -> Bool {
            tracker.takeStopRequest(hasStopJob: false, boundUnits: ["db.mount"])
        }
        func change(_ unit: String, _ state: String, _ job: UInt64, _ start: UInt64) {
            let properties: BusValue = [
                ["ActiveState", .text(state)], ["Job", [.number(job), "/"]],
                ["ConditionTimestampMonotonic", .number(start)],
            ]
            tracker.handleSignal("PropertiesChanged", from: unit.unitObjectPath) {
                ["org.freedesktop.systemd1.Unit", properties, []]
            }
        }
        #expect(!takeStop())
        for signal in signals {
            switch signal {
            case .app(let state, let job, let start): change("app.service", state, job, start)
            case .bound(let state, let job): change("db.mount", state, job, 1)
            case .removed(let job, let result):
                tracker.handleSignal("JobRemoved", from: "/") {
                    [.number(job), "/", "", .text(result)]
                }
            }
        }
        #expect([takeStop(), takeStop()] == [isStop, false])
        let isStopJobCounted = tracker.takeStopRequest(hasStopJob: true, boundUnits: [])
        #expect(isStopJobCounted == (name != "a crash of the bound unit"))
    }
}
