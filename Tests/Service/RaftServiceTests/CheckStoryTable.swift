// The table for `CheckStoryTests`.
extension CheckStory {
    static let all = checkedOnAll + checkedOnLeader

    private static let checkedOnAll: [CheckStory] = [
        CheckStory(
            .address, "a hiccup, and then an outage",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            failure 1
              fitness: warming
              report: failing-check since 1 s, failing, exited with status 7
              metrics: failing-check, passing 0
            pass
              fitness: ready
              report: running since 2 s, passing
              health: proven
              metrics: running, passing 1
            failure 1
              fitness: warming
              report: failing-check since 3 s, failing, exited with status 7
              metrics: failing-check, passing 0
            failure 2
            failure 3, a timeout
              fitness: warming, check failed in term 5
              report: stopping since 5 s, failing, timed out, took too long
              health: unproven, failed runs 1, blocker check
              metrics: stopping, passing 0
              history: checkTimeout from 3 s
            peer 2 leads
              report: idle since 6 s, failing, timed out, took too long
              metrics: idle, passing 0
              history: nothing
            pass
              fitness: ready
              report: idle since 6 s, passing
              health: unproven, failed runs 1
              metrics: idle, passing 1
            """),
        CheckStory(
            .address, "a migration",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            wait
              health: proven
            wait
            pause
            failure that does not count
              report: failing-check since 4 s, failing, exited with status 7
              metrics: running, passing 0
            failure that does not count
            failure that does not count
              history: paused from 4 s
            resume
              fitness: warming
              metrics: failing-check, passing 0
            pass
              fitness: ready
              report: running since 8 s, passing
              metrics: running, passing 1
              history: paused from 4 s to 8 s
            """),
        CheckStory(
            .address, "a migration that fails halfway",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            pause
              health: proven
            failure that does not count
              report: failing-check since 2 s, failing, exited with status 7
              metrics: running, passing 0
            resume
              fitness: warming
              metrics: failing-check, passing 0
            failure that does not count
            failure 1
              history: check from 2 s
            failure 2
            failure 3, a timeout
              fitness: warming, check failed in term 5
              report: stopping since 7 s, failing, timed out, took too long
              health: unproven, failed runs 1, blocker check
              metrics: stopping, passing 0
            """),
        CheckStory(
            .address, "a transfer during a pause",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            pause
              health: proven
            failure that does not count
              report: failing-check since 2 s, failing, exited with status 7
              metrics: running, passing 0
            transfer
              report: stopping since 3 s, failing
              metrics: stopping, passing 0
              history: requested from 2 s
            peer 2 leads
              fitness: warming, check failed in term 5
              report: idle since 4 s, failing, exited with status 7
              health: unproven, blocker check
              metrics: idle, passing 0
              history: nothing
            failure that does not count
            pass
              fitness: ready
              report: idle since 4 s, passing
              health: unproven
              metrics: idle, passing 1
            """),
        CheckStory(
            .address, "a pause before the run is proven",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            pause
              health: proven
            wait
            wait
            """),
        CheckStory(
            .address, "the guard is lost",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            the guard is replaced
              fitness: warming, run failed in term 5
              report: starting since 1 s, pending, unchecked
              health: unproven, failed runs 1
              metrics: starting
              history: lostGuard from 1 s
            start
              report: running since 2 s, pending, unchecked
              metrics: running
            pass
              fitness: ready
              report: running since 3 s, passing
              health: proven, failed runs 1
              metrics: running, passing 1
              history: lostGuard from 1 s to 2 s
            failure 1
              fitness: warming
              report: failing-check since 4 s, failing, exited with status 7
              metrics: failing-check, passing 0
            the guard is replaced
              fitness: warming, run failed in term 5
              report: starting since 6 s, failing
              health: unproven, failed runs 2
              metrics: starting, passing 0
              history: lostGuard from 1 s to 2 s, lostGuard from 4 s
            start
              report: failing-check since 6 s, failing, exited with status 7
              metrics: failing-check, passing 0
            """),
        CheckStory(
            .address, "the guard is lost during a pause",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            pause
              health: proven
            failure that does not count
              report: failing-check since 2 s, failing, exited with status 7
              metrics: running, passing 0
            the guard is replaced
              fitness: ready, run failed in term 5
              report: idle since 3 s, failing
              health: unproven, failed runs 1
              metrics: idle, passing 0
              history: lostGuard from 2 s
            start
              report: failing-check since 3 s, failing, exited with status 7
              metrics: running, passing 0
            """),
        CheckStory(
            .addressAsRoot, "two pauses",
            """
            start
              fitness: ready
              report: running since 0 s, passing
              health: unproven
              metrics: running, passing 1
              history: nothing
            pause
              report: running since 0 s, off, unchecked
              health: proven
              metrics: running
            wait
            resume
              fitness: warming
              report: running since 0 s, pending, unchecked
            pass
              fitness: ready
              report: running since 4 s, passing
              metrics: running, passing 1
            failure 1
              fitness: warming
              report: failing-check since 5 s, failing, exited with status 7
              metrics: failing-check, passing 0
            pause
              fitness: ready
              report: failing-check since 5 s, off, exited with status 7
              metrics: running, passing 0
            resume
              fitness: warming
              report: failing-check since 5 s, failing, exited with status 7
              metrics: failing-check, passing 0
            pass
              fitness: ready
              report: running since 8 s, passing
              metrics: running, passing 1
            """),
    ]

    private static let checkedOnLeader: [CheckStory] = [
        CheckStory(
            .addressCheckedOnLeader, "a pause, and then an outage",
            """
            start
              fitness: cold
              report: running since 0 s, pending, unchecked
              health: unproven
              metrics: running
              history: nothing
            pass
              report: running since 0 s, passing
              health: proven
            failure 1
              report: failing-check since 2 s, failing, exited with status 7
              metrics: failing-check
            pause
              report: running since 3 s, off, unchecked
              metrics: running
            resume
              report: running since 3 s, pending, unchecked
            pass
              report: running since 3 s, passing
            failure 1
              report: failing-check since 6 s, failing, exited with status 7
              metrics: failing-check
            failure 2
            failure 3, a timeout
              report: failing-check since 6 s, failing, timed out, took too long
              history: checkTimeout from 6 s
            stopped by the check
              fitness: cold, run failed in term 5
              report: starting since 9 s, pending, unchecked, failed check, timed out
              health: unproven, failed runs 1
              metrics: starting
            start
              report: running since 10 s, pending, unchecked, failed check, timed out
              metrics: running
            pass
              fitness: cold
              report: running since 10 s, passing, failed check, timed out
              health: proven, failed runs 1
              history: checkTimeout from 6 s to 10 s
            """),
        CheckStory(
            .unit, "a migration",
            """
            start
              fitness: cold
              report: running since 0 s, unchecked
              health: unproven
              metrics: running
              history: nothing
            pass
              report: running since 0 s
              health: proven
            wait
            pause
              report: running since 0 s, unchecked
            the unit is inactive
              report: idle since 4 s, unchecked
              health: unproven
              metrics: idle
              history: paused from 4 s
            start
              report: running since 5 s, unchecked
              metrics: running
              history: paused from 4 s to 5 s
            resume
            pass
              report: running since 5 s
              health: proven
            """),
        CheckStory(
            .unit, "a restart by systemd, and then an outage",
            """
            start
              fitness: cold
              report: running since 0 s, unchecked
              health: unproven
              metrics: running
              history: nothing
            pass
              report: running since 0 s
              health: proven
            failure 1
              report: failing-check since 2 s, exited with status 7
              metrics: failing-check
            the unit is inactive
              report: starting since 3 s, unchecked
              health: unproven
              metrics: starting
              history: ended from 2 s
            start
              report: running since 4 s, unchecked
              metrics: running
            failure 1
              report: failing-check since 5 s, unchecked, exited with status 7
              metrics: failing-check
            failure 2
            failure 3, a timeout
              report: failing-check since 5 s, unchecked, timed out, took too long
              history: checkTimeout from 2 s
            stopped by the check
              fitness: cold, run failed in term 5
              report: starting since 8 s, unchecked, failed check, timed out
              health: unproven, failed runs 1
              metrics: starting
            start
              report: running since 9 s, unchecked, failed check, timed out
              metrics: running
            pass
              fitness: cold
              report: running since 9 s, failed check, timed out
              health: proven, failed runs 1
              history: checkTimeout from 2 s to 9 s
            """),
        CheckStory(
            .command, "a pause, and then an outage",
            """
            start
              fitness: cold
              report: running since 0 s, unchecked
              health: unproven
              metrics: running
              history: nothing
            pass
              report: running since 0 s
              health: proven
            failure that does not count
              report: failing-check since 2 s, exited with status 7
              metrics: failing-check
            pause
              report: running since 3 s, unchecked
              metrics: running
            failure 1
            resume
            pass
              report: running since 3 s
            failure 1
              report: failing-check since 7 s, exited with status 7
              metrics: failing-check
            failure 2
            failure 3, a timeout
              report: failing-check since 7 s, timed out, took too long
              history: checkTimeout from 7 s
            stopped by the check
              fitness: cold, run failed in term 5
              report: starting since 10 s, unchecked, failed check, timed out
              health: unproven, failed runs 1
              metrics: starting
            start
              report: running since 11 s, unchecked, failed check, timed out
              metrics: running
            pass
              fitness: cold
              report: running since 11 s, failed check, timed out
              health: proven, failed runs 1
              history: checkTimeout from 7 s to 11 s
            """),
        CheckStory(
            .command, "the guard is lost",
            """
            start
              fitness: cold
              report: running since 0 s, unchecked
              health: unproven
              metrics: running
              history: nothing
            pass
              report: running since 0 s
              health: proven
            failure 1
              report: failing-check since 2 s, exited with status 7
              metrics: failing-check
            the guard is replaced
              fitness: cold, run failed in term 5
              report: starting since 3 s, unchecked
              health: unproven, failed runs 1
              metrics: starting
              history: lostGuard from 2 s
            start
              report: running since 4 s, unchecked
              metrics: running
            pass
              fitness: cold
              report: running since 4 s
              health: proven, failed runs 1
              history: lostGuard from 2 s to 4 s
            """),
    ]
}
