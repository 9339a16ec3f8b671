import RaftGuard
import Testing

@testable import RaftSimulation

/// Pins what a preferred machine costs the clients, so that a change shows its price in the diff.
///
/// `StoryUpdate` rewrites the table.
@Suite("What clients see of a cluster with a preferred machine")
struct PreferredMachineTests {
    /// Each row has the seconds without service, the number of interruptions, and the second from
    /// which the preferred machine serves for good.
    static let table = """
        one crash
            address                 down 2 s      2 x     back at 33 s
            unit                    down 4 s      2 x     back at 32 s
            unit, Restart=          down 4 s      2 x     back at 32 s
            command                 down 4 s      2 x     back at 32 s
            --on-exit exit          down 4 s      2 x     back at 33 s
            unit, slow              down 180 s    1 x     back at 180 s
            unit, Restart=, slow    down 180 s    1 x     back at 180 s
            command, slow           down 180 s    1 x     back at 180 s
            --on-exit exit, slow    down 180 s    1 x     back at 180 s
        one reboot, which takes a minute
            address                 down 0 s      2 x     back at 94 s
            unit, Restart=          down 4 s      2 x     back at 96 s
            command                 down 4 s      2 x     back at 96 s
            unit, Restart=, slow    down 214 s    1 x     back at 214 s
            command, slow           down 214 s    1 x     back at 214 s
        a bad deployment, repaired after 10 minutes
            address                 down 2 s      2 x     back at 631 s
            unit, Restart=          down 13 s     6 x     back at 1095 s
            command                 down 13 s     6 x     back at 1095 s
            unit, Restart=, slow    down 661 s    5 x     back at 1442 s
            command, slow           down 661 s    5 x     back at 1442 s
        a power cut, with a second choice
            address                 down 3 s      1 x     not back
            unit, Restart=          down 5 s      1 x     not back
            command                 down 5 s      1 x     not back
        its links fail for 5 s in every 45 s, for 9 minutes
            command                 down 27 s     12 x    back at 601 s
        one crash, and no spare passes its check in 90 s
            unit, Restart=          down 62 s     1 x     back at 62 s
            command                 down 62 s     1 x     back at 62 s
        it stays broken, and the first spare fails its check for 90 s
            unit, Restart=          down 154 s    1 x     not back
            command                 down 154 s    1 x     not back
            --on-exit exit          down 154 s    1 x     not back
        it stays broken for 8 hours
            command                 down 18 s     8 x     not back
        it stays broken for an hour
            address                 down 2 s      1 x     not back
            unit, Restart=          down 13 s     6 x     not back
            --on-exit exit          down 13 s     6 x     not back
            command, slow           down 661 s    5 x     not back
        it crashes 10 s after each start, for an hour
            command                 down 12 s     11 x    not back
        it is repaired after 6 minutes, and then the spare loses its power
            address                 down 5 s      2 x     back at 368 s
            unit, Restart=          down 28 s     6 x     back at 382 s
            command                 down 28 s     6 x     back at 382 s
        it is repaired after 6 minutes, and then the only spare fails
            address                 down 5 s      2 x     back at 367 s
            unit, Restart=          down 13 s     6 x     back at 367 s
            command                 down 13 s     6 x     back at 367 s
        it is repaired after 6 minutes, gets a transfer, and later crashes once
            address                 down 5 s      4 x     back at 518 s
            unit, Restart=          down 17 s     8 x     back at 517 s
            --on-exit exit          down 17 s     8 x     back at 518 s
        it stays broken, and the second choice boots after 6 minutes
            command                 down 16 s     7 x     not back
            --on-exit exit          down 24 s     11 x    not back
        it fails on all machines for 10 minutes
            address                 down 600 s    1 x     back at 600 s
            unit, Restart=          down 607 s    1 x     back at 607 s
            command                 down 606 s    1 x     back at 606 s
            --on-exit exit          down 602 s    1 x     back at 602 s
        it crashes 10 s after each start on all machines, for 25 minutes
            command                 down 2 s      150 x   back at 1502 s
            --on-exit exit          down 2 s      150 x   back at 1522 s
        it crashes 45 s after each start on all machines, for 25 minutes
            command                 down 0 s      34 x    back at 1481 s
            --on-exit exit          down 0 s      37 x    back at 1481 s
        it hangs 10 s after each start, checked every 60 s, for an hour
            address                 down 898 s    11 x    not back
            unit, Restart=          down 1044 s   11 x    not back
            command                 down 1044 s   11 x    not back
            --on-exit exit          down 1044 s   11 x    not back
        it hangs 10 s after each start, checked every 300 s, for two hours
            command                 down 5304 s   11 x    not back
        one crash, checked every 300 s
            unit, Restart=          down 4 s      2 x     back at 32 s
            command                 down 4 s      2 x     back at 32 s
            --on-exit exit          down 4 s      2 x     back at 33 s
        it crashes 4 minutes after each start, checked every 300 s, for an hour
            command                 down 12 s     11 x    not back
            --on-exit restart       down 1 s      14 x    back at 3361 s
        it cannot start five times, and then the spare hangs, checked every 60 s
            --on-exit restart       down 387 s    12 x    back at 606 s
        """

    @Test("each story has the outages of the table", .long)
    func stories() throws {
        let table = PreferredMachineStory.all.flatMap(rows).joined(separator: "\n")
        if StoryUpdate.isWanted {
            try StoryUpdate.write(table, insteadOf: Self.table, in: #filePath)
        }
        #expect(table.split(separator: "\n") == Self.table.split(separator: "\n"))
    }

    private func rows(of story: PreferredMachineStory) -> [String] {
        [story.title] + story.quick.map { row(of: story, in: $0, isSlow: false) }
            + story.slow.map { row(of: story, in: $0, isSlow: true) }
    }

    private func row(of story: PreferredMachineStory, in setup: ServiceSetup, isSlow: Bool)
        -> String
    {
        var cluster = WatchedCluster(
            setup, priorities: story.priorities,
            startDuration: isSlow ? .seconds(120) : .seconds(2),
            check: HealthCheckPlan(
                interval: story.checkInterval,
                startupGrace: isSlow ? .seconds(180) : story.startPeriod))
        story.events(&cluster)
        #expect(cluster.violations == [], "\(story.title): \(setup)")
        let name = setup.rawValue + (isSlow ? ", slow" : "")
        let down = "down \(seconds(cluster.client.timeWithoutService))"
        let end = cluster.client.timeOfReturn.map { "back at \(seconds($0))" } ?? "not back"
        return "    " + padded(name, to: 24) + padded(down, to: 14)
            + padded("\(cluster.client.interruptions) x", to: 8) + end
    }

    private func seconds(_ duration: Duration) -> String {
        "\(Int((duration / .seconds(1)).rounded())) s"
    }

    private func padded(_ text: String, to width: Int) -> String {
        text + String(repeating: " ", count: width - text.count)
    }
}
