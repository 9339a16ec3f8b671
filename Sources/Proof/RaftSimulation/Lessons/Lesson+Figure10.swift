internal import Raft

extension Lesson {
    static var figure10: Lesson {
        var lesson = Lesson(
            "figure-10", "Figure 10",
            """
            Three peers become five. Why the change needs a majority of the old members, and also \
            one of the new members.
            """)
        let old = "1, 2, 3"
        let joint = "1, 2, 3 and also 1, 2, 3, 4, 5"
        let new = "1, 2, 3, 4, 5"
        let sides: KeyValuePairs<Int, TimelineLabel> = [
            1: "old and new", 2: "old members", 3: "old members", 4: "old and new",
            5: "old and new",
        ]
        lesson.addScriptedRun(
            runWithPartitionWhileGrowing(), as: "The network breaks during the change")
        lesson.narrate(
            .firstSatisfying(.savedMembers(of: 3, old)),
            "Peers 1, 2 and 3 are the members, and peer 1 leads.",
            [.is(1, .leader, in: 1), .savedMembers(of: 1, old), .savedMembers(of: 3, old)])
        lesson.narrate(
            .whenPeerLogs(5, .following),
            "Peers 4 and 5 start and follow the leader, but have no vote yet.",
            [.follows(4, 1), .follows(5, 1), .savedMembers(of: 1, old)],
            "Every machine has the new file. A newcomer must answer for 2 s before it gets a vote.",
            notes: [4: "no vote", 5: "no vote"])
        lesson.narrate(
            .nextEvent(.linksCut),
            "The network breaks: peers 1, 4 and 5 no longer reach peers 2 and 3.",
            [.eventHappened(.linksCut), .savedMembers(of: 2, old), .savedMembers(of: 3, old)],
            """
            Peers 1, 4 and 5 are a majority of the new five. Peers 2 and 3 are a majority of the \
            old three. If peer 1 switched to the new members at once, each side would have a leader.
            """)
        lesson.narrate(
            .firstSatisfying(.savedMembers(of: 5, joint)),
            "Peer 1 begins a joint consensus: it needs majorities of the three and of the five.",
            [.savedMembers(of: 1, joint), .savedMembers(of: 5, joint), .savedMembers(of: 2, old)],
            "Peers 2 and 3 never hear of that.", notes: sides)
        lesson.narrate(
            .whenPeerLogs(2, .leadershipWon),
            "Peers 2 and 3 are a majority of the old members, and elect peer 2.",
            [.is(2, .leader, in: 2), .savedMembers(of: 2, old), .savedMembers(of: 3, old)])
        lesson.narrate(
            .nextEvent(.command, to: 1),
            "Peer 1 has three of five but only one of three, so it ends its service.",
            [.serviceEnded(on: 1), .savedMembers(of: 1, joint), .follows(4, 1), .follows(5, 1)],
            "Any majority of the old members includes peer 2 or peer 3, so only one side can go on.",
            notes: sides
        )
        lesson.narrate(
            .nextEvent(.command, to: 2),
            "Only then does the service start on the machine of peer 2.",
            [.leaseEnded(of: 1), .serviceRuns(on: 2, token: 2)])
        lesson.narrate(
            .firstSatisfying(.all((1...5).map { .savedMembers(of: $0, new) })),
            "The network is whole again, and peer 2 completes the change with both majorities.",
            [.eventHappened(.linksMended), .serviceRuns(on: 2, token: 2)]
                + (1...5).map { .savedMembers(of: $0, new) }
        )
        return lesson
    }

    private static func runWithPartitionWhileGrowing() -> ScriptedCluster {
        var cluster = ScriptedCluster(lessonOf: 5, newcomers: 2)
        cluster.run(for: .milliseconds(136))
        cluster.cluster.addNewPeersToCluster()
        cluster.run(for: .milliseconds(1_990))
        cluster.cutAllLinks(except: [(1, 4), (1, 5), (4, 5), (2, 3)])
        cluster.run(for: .milliseconds(500))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(2_400))
        return cluster
    }
}
