import Raft

@testable import RaftGuard

// The table for `RunEndTests`.
extension RunEnd {
    static let all = [failures, stops, expiries, lostGuards, standbys].flatMap { $0 }

    private static let fork = CommandEnd(.status(0), because: .itself, leavingOthers: true)
    private static let noAddress = CommandEnd(nil, because: .address, cause: "has no address")
    private static let unitCrash = CommandEnd(
        .status(3), because: .itself, cause: "failed (exit-code)",
        unit: .init(name: "app.service", event: "failed", isPlainExit: true))

    private static let failures: [RunEnd] = [
        RunEnd(
            "the service crashes",
            [.runs(1), .ends(.itself, .status(3))],
            """
            report: backingOff for 0 ms, exits 1, status 3
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "the service is killed",
            [.runs(1), .ends(.itself, .signal(9))],
            """
            report: backingOff for 0 ms, exits 1, status 137
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 137
            warning: app was ended by signal 9; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 137
            """),
        RunEnd(
            "the service crashes twice, and runs again",
            [.runs(1), .ends(.itself, .status(3)), .runs(1), .ends(.itself, .status(3)), .runs(1)],
            """
            report: running for 1000 ms, exits 2, status 3, streak 2
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: failed at 1603 ms, failed at 2903 ms
            metrics: exits 2, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            warning: app exited with status 3; restarting in 200 ms
            --on-exit restart: has a run
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "the service crashes again after a minute",
            [.runs(1), .ends(.itself, .status(3)), .runs(60), .ends(.itself, .status(3))],
            """
            report: backingOff for 0 ms, exits 2, status 3
            health: failed runs 2, failed on [1], ranks as a failed run
            history: failed at 1603 ms, failed at 61903 ms
            metrics: exits 2, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            warning: app exited with status 3; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "the service goes into the background",
            [.runs(1), .report(.ended(Term(5), fork))],
            """
            report: backingOff for 0 ms, exits 1, status 0, it goes into the background; start it in the foreground
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 0
            warning: app exited with status 0 and left processes running, which were killed: start it so that it stays in the foreground; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 0
            """),
        RunEnd(
            "the check times out", of: .checked,
            [
                .runs(1), .report(.checked(.failing(inARow: 3, .tookTooLong))),
                .ends(.check, .status(0)),
            ],
            """
            report: backingOff for 0 ms, exits 1, status 0, failed check, timed out, took too long
            health: failed runs 1, failed on [1], ranks as a failed run
            history: checkTimeout at 1603 ms
            metrics: exits 1, interruptions 0, status 0
            warning: app exited with status 0 (SIGTERM sent: its check failed); restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 1
            """),
        RunEnd(
            "a retry never passes its check in a minute", of: .checked,
            [.runs(1), .ends(.check, .status(0)), .runs(60), .ends(.check, .status(0))],
            """
            report: backingOff for 0 ms, exits 2, status 0, failed check
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: check at 1603 ms
            metrics: exits 2, interruptions 0, status 0
            warning: app exited with status 0 (SIGTERM sent: its check failed); restarting in 100 ms
            warning: app exited with status 0 (SIGTERM sent: its check failed); restarting in 200 ms
            --on-exit restart: backoff 200 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 1
            """),
        RunEnd(
            "the check fails just before a pause", of: .checked,
            [.runs(1), .pause, .ends(.check, .status(0))],
            """
            report: backingOff for 0 ms, exits 1, status 0, failed check
            health: failed runs 1, failed on [1], ranks as a failed run
            history: check at 1603 ms
            metrics: exits 1, interruptions 0, status 0
            warning: app exited with status 0 (SIGTERM sent: its check failed); restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "a command crashes during a pause",
            [.runs(1), .pause, .ends(.itself, .status(3))],
            """
            report: backingOff for 0 ms, exits 1, status 3
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "the program is missing",
            [.report(.cannotStart(Term(5), errno: 2))],
            """
            report: cannotStart for 0 ms, exits 0, no such file
            health: failed runs 1, failed on [1], ranks as a failed start, blocker start
            history: start at 303 ms
            metrics: exits 0, interruptions 0, status -1
            error: cannot start app: no such file; retrying, at most every 10 s
            --on-exit restart: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, no failback for 10000 ms, exits with 127
            """),
        RunEnd(
            "the address cannot be added",
            [.report(.ended(Term(5), noAddress))],
            """
            report: backingOff for 0 ms, exits 0, it has no address
            health: failed runs 1, failed on [1], ranks as a failed run
            history: address at 303 ms
            metrics: exits 0, interruptions 0, status -1
            warning: app has no address; hands over the leadership
            --on-exit restart: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: backoff 100 ms, hands over, no failback for 10000 ms
            """),
        RunEnd(
            "the machine shuts down", of: .unit,
            [.runs(1), .ends(.shutdown, .status(0))],
            """
            report: backingOff for 0 ms, exits 0, status 0
            health: failed runs 0, failed on [], ranks as a failed run
            history: shutdown at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            info: app was stopped; hands over the leadership
            --on-exit restart: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: backoff 100 ms, hands over, no failback for 10000 ms
            """),
        RunEnd(
            "a unit fails", of: .unit,
            [.runs(1), .report(.ended(Term(5), unitCrash))],
            """
            report: backingOff for 0 ms, exits 1, status 3, unit app.service, it failed (exit-code)
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app failed (exit-code); restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "a unit fails during a pause", of: .unit,
            [.runs(1), .pause, .report(.ended(Term(5), unitCrash))],
            """
            report: backingOff for 0 ms, exits 1, status 3, unit app.service, it failed (exit-code)
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app failed (exit-code); restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "systemd restarts a unit twice", of: .unit,
            [
                .runs(1), .report(.crashed(Term(5), unitCrash)), .runs(1),
                .report(.crashed(Term(5), unitCrash)),
            ],
            """
            report: running for 2300 ms, exits 2, status 3, streak 2
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: nothing
            metrics: exits 2, interruptions 0, status 3
            info: app failed (exit-code)
            info: app failed (exit-code)
            --on-exit restart: has a run
            --on-exit resign: has a run
            --on-exit exit: has a run
            """),
    ]

    private static let stops: [RunEnd] = [
        RunEnd(
            "the service stops as ordered",
            [.runs(1), .transferIsRequested, .ends(.ordered, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0
            health: failed runs 0, failed on []
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            info: app exited with status 0 (SIGTERM sent)
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "an address is released as ordered", of: .addressOnly,
            [.runs(1), .transferIsRequested, .ends(.ordered, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0
            health: failed runs 0, failed on []
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "a retry is stopped before it is proven",
            [
                .runs(1), .ends(.itself, .status(3)), .runs(1), .transferIsRequested,
                .ends(.ordered, .status(0)),
            ],
            """
            report: backingOff for 1300 ms, exits 1, status 3
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms, requested at 2903 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            info: app exited with status 0 (SIGTERM sent)
            --on-exit restart: backoff 0 ms, hands over
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "a unit crashes in the retry after a lost guard, and is then stopped", of: .unit,
            [
                .runs(1), .guardDies, .report(.ready), .runs(1),
                .report(.crashed(Term(5), unitCrash)), .transferIsRequested,
                .ends(.ordered, .status(0)),
            ],
            """
            report: backingOff for 1300 ms, exits 2, status 3, unit app.service, it failed (exit-code)
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: lostGuard at 1603 ms, requested at 2903 ms
            metrics: exits 2, interruptions 0, status 3
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            info: app failed (exit-code)
            info: app was stopped
            --on-exit restart: backoff 0 ms, hands over
            --on-exit resign: backoff 0 ms, hands over
            --on-exit exit: backoff 0 ms, hands over
            """),
        RunEnd(
            "a retry is stopped after it is proven",
            [
                .runs(1), .ends(.itself, .status(3)), .runs(6), .transferIsRequested,
                .ends(.ordered, .status(0)),
            ],
            """
            report: idle for 0 ms, exits 1, status 0
            health: failed runs 1, failed on []
            history: failed at 1603 ms, requested at 7903 ms
            metrics: exits 1, interruptions 0, status 0
            warning: app exited with status 3; restarting in 100 ms
            info: app exited with status 0 (SIGTERM sent)
            --on-exit restart: hands over
            --on-exit resign: backoff 100 ms, hands over, no failback for 10000 ms
            --on-exit exit: hands over, exits with 3
            """),
        RunEnd(
            "the service crashes during a stop",
            [.runs(1), .transferIsRequested, .ends(.itself, .status(3))],
            """
            report: idle for 0 ms, exits 0, status 3
            health: failed runs 1, failed on [1], ranks as a failed run
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 3
            info: app exited with status 3
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the service is killed during a stop",
            [.runs(1), .transferIsRequested, .ends(.itself, .signal(9))],
            """
            report: idle for 0 ms, exits 0, status 137
            health: failed runs 0, failed on []
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 137
            info: app was ended by signal 9
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the check fails during a stop", of: .checked,
            [.runs(1), .transferIsRequested, .ends(.check, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0, failed check
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            info: app exited with status 0 (SIGTERM sent: its check failed)
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the address is lost during a stop",
            [.runs(1), .transferIsRequested, .report(.ended(Term(5), noAddress))],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 1, failed on [1], ranks as a failed run
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status -1
            info: app has no address
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the machine shuts down during a stop", of: .unit,
            [.runs(1), .transferIsRequested, .ends(.shutdown, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0
            health: failed runs 0, failed on [], ranks as a failed run
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            info: app was stopped
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the start fails during a stop",
            [.transferIsRequested, .report(.cannotStart(Term(5), errno: 2))],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 1, failed on [1], ranks as a failed start
            history: start at 303 ms
            metrics: exits 0, interruptions 0, status -1
            error: cannot start app: no such file; retrying, at most every 10 s
            --on-exit restart: hands over, no failback for 10000 ms
            --on-exit resign: hands over, no failback for 10000 ms
            --on-exit exit: hands over, no failback for 10000 ms
            """),
        RunEnd(
            "a stop outlasts the lease",
            [.runs(1), .transferIsRequested, .leaseRunsOut, .ends(.ordered, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0
            health: failed runs 0, failed on []
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 0
            info: app exited with status 0 (SIGTERM sent)
            --on-exit restart: nothing
            --on-exit resign: nothing
            --on-exit exit: nothing
            """),
    ]

    private static let expiries: [RunEnd] = [
        RunEnd(
            "the lease expires",
            [.runs(1), .ends(.lease, .signal(15))],
            """
            report: starting for 0 ms, exits 0, status 143, interruptions 1
            health: failed runs 0, failed on []
            history: lease at 1603 ms
            metrics: exits 0, interruptions 1, status 143
            info: app was ended by signal 15 (SIGTERM sent: lease not renewed)
            --on-exit restart: has a run
            --on-exit resign: has a run
            --on-exit exit: has a run
            """),
        RunEnd(
            "the lease expires twice",
            [.runs(1), .ends(.lease, .signal(15)), .runs(1), .ends(.lease, .signal(15))],
            """
            report: backingOff for 0 ms, exits 0, status 143, interruptions 2
            health: failed runs 0, failed on []
            history: lease at 1603 ms, lease at 2903 ms
            metrics: exits 0, interruptions 2, status 143
            info: app was ended by signal 15 (SIGTERM sent: lease not renewed)
            warning: app was ended by signal 15 (SIGTERM sent: lease not renewed); restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "the lease expires again during a stop",
            [
                .runs(1), .ends(.lease, .signal(15)), .runs(1), .transferIsRequested,
                .ends(.lease, .signal(15)),
            ],
            """
            report: idle for 0 ms, exits 0, status 143, interruptions 2
            health: failed runs 0, failed on []
            history: lease at 1603 ms, requested at 2903 ms
            metrics: exits 0, interruptions 2, status 143
            info: app was ended by signal 15 (SIGTERM sent: lease not renewed)
            info: app was ended by signal 15 (SIGTERM sent: lease not renewed)
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the lease is twice too short for a start",
            [.ends(.lease, nil), .ends(.lease, nil)],
            """
            report: backingOff for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: lease at 303 ms
            metrics: exits 0, interruptions 0, status -1
            info: app was not started: its lease was about to end
            warning: app was not started: its lease was about to end; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "the service crashes at the end of the lease",
            [.runs(1), .leaseRunsOut, .ends(.itself, .status(3))],
            """
            report: backingOff for 0 ms, exits 1, status 3
            health: failed runs 1, failed on [], ranks as a failed run
            history: silent at 1877 ms
            metrics: exits 1, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            --on-exit restart: nothing
            --on-exit resign: no failback for 10000 ms
            --on-exit exit: exits with 3
            """),
        RunEnd(
            "the service is killed at the end of the lease",
            [.runs(1), .leaseRunsOut, .ends(.itself, .signal(9))],
            """
            report: backingOff for 0 ms, exits 1, status 137, interruptions 1
            health: failed runs 0, failed on []
            history: silent at 1603 ms
            metrics: exits 1, interruptions 1, status 137
            warning: app was ended by signal 9; restarting in 100 ms
            --on-exit restart: nothing
            --on-exit resign: nothing
            --on-exit exit: nothing
            """),
        RunEnd(
            "a stop is ordered at the end of the lease",
            [.runs(1), .leaseRunsOut, .transferIsRequested, .ends(.ordered, .status(0))],
            """
            report: idle for 0 ms, exits 0, status 0, interruptions 1
            health: failed runs 0, failed on []
            history: silent at 1603 ms
            metrics: exits 0, interruptions 1, status 0
            info: app exited with status 0 (SIGTERM sent)
            --on-exit restart: nothing
            --on-exit resign: nothing
            --on-exit exit: nothing
            """),
        RunEnd(
            "a stop at the end of the lease takes a kill",
            [.runs(1), .leaseRunsOut, .transferIsRequested, .ends(.itself, .signal(9))],
            """
            report: idle for 0 ms, exits 0, status 137, interruptions 1
            health: failed runs 0, failed on []
            history: silent at 1603 ms
            metrics: exits 0, interruptions 1, status 137
            info: app was ended by signal 9
            --on-exit restart: nothing
            --on-exit resign: nothing
            --on-exit exit: nothing
            """),
    ]

    private static let lostGuards: [RunEnd] = [
        RunEnd(
            "the guard dies",
            [.runs(1), .guardDies],
            """
            report: backingOff for 0 ms, exits 1, status 137, lost guard, it ended because raftd's guard process was killed
            health: failed runs 1, failed on [1], ranks as a failed run
            history: lostGuard at 1603 ms
            metrics: exits 1, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "the guard dies twice, and the service runs again",
            [
                .runs(1), .guardDies, .report(.ready), .runs(1), .guardDies, .report(.ready),
                .runs(1),
            ],
            """
            report: running for 1000 ms, exits 2, status 137, streak 2, lost guard
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: lostGuard at 1603 ms, lostGuard at 2903 ms
            metrics: exits 2, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            warning: app ended because raftd's guard process was killed; restarting in 200 ms
            --on-exit restart: has a run
            --on-exit resign: has a run
            --on-exit exit: has a run
            """),
        RunEnd(
            "the guard dies during a stop",
            [.runs(1), .transferIsRequested, .guardDies],
            """
            report: idle for 0 ms, exits 0, status 137, lost guard
            health: failed runs 0, failed on []
            history: requested at 1603 ms
            metrics: exits 0, interruptions 0, status 137
            info: app ended because raftd's guard process was killed
            --on-exit restart: hands over
            --on-exit resign: hands over
            --on-exit exit: hands over
            """),
        RunEnd(
            "the guard dies at the end of the lease",
            [.runs(1), .leaseRunsOut, .guardDies],
            """
            report: backingOff for 0 ms, exits 1, status 137, interruptions 1, lost guard, it ended because raftd's guard process was killed
            health: failed runs 0, failed on []
            history: silent at 1603 ms
            metrics: exits 1, interruptions 1, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            --on-exit restart: nothing
            --on-exit resign: nothing
            --on-exit exit: nothing
            """),
        RunEnd(
            "the guard dies, and the clean-up is pending", of: .withCleanup,
            [.runs(1), .guardDies],
            """
            report: stopping for 1000 ms, exits 0
            health: failed runs 0, failed on []
            history: lostGuard at 1603 ms
            metrics: exits 0, interruptions 0, status -1
            --on-exit restart: has a run
            --on-exit resign: has a run
            --on-exit exit: has a run
            """),
        RunEnd(
            "the next guard finishes the clean-up", of: .withCleanup,
            [.runs(1), .guardDies, .report(.ready)],
            """
            report: backingOff for 0 ms, exits 1, status 137, lost guard, it ended because raftd's guard process was killed
            health: failed runs 1, failed on [1], ranks as a failed run
            history: lostGuard at 1603 ms
            metrics: exits 1, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "the next guard cannot start", of: .withCleanup,
            [.runs(1), .guardDies, .guardCannotStart],
            """
            report: backingOff for 0 ms, exits 1, status 137, lost guard, it ended because raftd's guard process was killed
            health: failed runs 1, failed on [1], ranks as a failed run, blocker start
            history: lostGuard at 1603 ms
            metrics: exits 1, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "there is no guard for the retry",
            [.runs(1), .guardDies, .guardCannotStart, .runs(0)],
            """
            report: cannotStart for 200 ms, exits 1, status 137, lost guard, its guard cannot be started: no memory
            health: failed runs 2, failed on [1, 1], ranks as a failed start, blocker start
            history: lostGuard at 1603 ms
            metrics: exits 1, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            error: cannot start app: its guard cannot be started: no memory; retrying, at most every 10 s
            --on-exit restart: backoff 0 ms, hands over, no failback for 9800 ms
            --on-exit resign: backoff 0 ms, hands over, no failback for 9800 ms
            --on-exit exit: hands over, no failback for 9800 ms, exits with 127
            """),
    ]

    private static let standbys: [RunEnd] = [
        RunEnd(
            "a standby crashes", of: .standby,
            [.runs(1), .ends(.itself, .status(3))],
            """
            report: idle for 0 ms, exits 1, status 3, the standby exited with status 3
            health: failed runs 0, failed on []
            history: nothing
            metrics: exits 0, standby exits 1, interruptions 0, status 3
            warning: app exited with status 3; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "a standby cannot start", of: .standby,
            [.report(.cannotStart(.zero, errno: 2))],
            """
            report: idle for 0 ms, exits 0, the standby cannot start: no such file
            health: failed runs 0, failed on []
            history: nothing
            metrics: exits 0, standby exits 0, interruptions 0, status -1
            error: cannot start app: no such file; retrying, at most every 10 s
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
        RunEnd(
            "a standby loses its guard", of: .standby,
            [.runs(1), .guardDies],
            """
            report: idle for 0 ms, exits 1, status 137, it ended because raftd's guard process was killed
            health: failed runs 0, failed on []
            history: nothing
            metrics: exits 0, standby exits 1, interruptions 0, status 137
            warning: app ended because raftd's guard process was killed; restarting in 100 ms
            --on-exit restart: backoff 100 ms
            --on-exit resign: backoff 100 ms
            --on-exit exit: backoff 100 ms
            """),
    ]
}
