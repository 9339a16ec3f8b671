internal import RaftCommandLine
internal import RaftVerdict

extension Raftctl {
    /// The sections of the manual page that document the machine-readable output: JSON fields,
    /// finding codes and events.
    static let referenceSections: [ProgramSyntax.HelpSection] = [
        .init(
            "JSON of state",
            """
            raftctl state --json prints an array with an object for each peer. New versions only
            add fields. The fields about the service are inside the object command.

            id, address
              The peer's id and address, as in cluster.json.
            reachable
              Whether the peer answered. If it did not, reason says why, and the other fields are
              missing.
            role, term
              The peer's role (follower, candidate or leader) and its current term.
            leader, votedFor
              The ids of its leader and of the peer that it voted for, or null.
            cause, gaveWay
              Why the leader was elected. gaveWay is present if the leader before it could not
              reach a majority in time.
            commitIndex, lastLogIndex, lastLogTerm
              The last committed index of its Raft log, and the index and term of the last entry.
            isLeader, holdsLease
              Whether the peer leads, and whether it holds the lease.
            lease
              The milliseconds left of the lease, or null. Querying this field delays a failover,
              so for polling use /state of raftctl serve, which omits it for the leader.
            electionTimer
              The milliseconds until the peer starts an election. Missing for a leader.
            key
              The id of its signing key, as eight hexadecimal digits, if it has one.
            mayVote, awaitedPeers
              Whether the peer may vote and has recovered any Raft log that it lost, and the peers
              that it is waiting for.
            members
              The ids of the members that the peer knows. Missing if the cluster is fixed.
            removed
              True if the cluster has removed the peer, or has given its id to another machine.
            otherHistory
              The ids of any peers that have another cluster id.
            unheard
              The ids of any members from which no datagram is known to arrive.
            replayed
              The ids of any silent peers whose datagrams keep being rejected as replays.
            distant, fittingTimeout
              The ids of the followers that are too far from this leader, and an election timeout
              in milliseconds that would suit them.
            shortened
              True if the state was too long for one reply, and the rest could not be fetched.
              You can then conclude nothing from a missing field.
            reloadRefused, restartKeys
              Why the peer refused its last reload, and which reloaded settings need a restart.
            stranger
              The id, address and kind of a foreign peer, which is a machine that this peer hears
              but does not work with. The kind is elder if it keeps this peer from creating a new
              cluster, member if it keeps this peer from starting a recovery, and foreign if it
              has another cluster id.
            bootstrap
              False if the peer's cluster file says so, and otherwise missing.
            bootstrapBlocker
              What keeps a peer that has heard of no cluster from creating one: missingKey, or
              silentPeers until every peer has answered.
            acceptsUnsigned
              True if the peer has keys but accepts unsigned datagrams too, and otherwise missing.
            drained, paused, diskFull, diskHung
              True if the condition applies, and otherwise missing.
            hookFailed
              True if the command of --on-change failed the last time that it ran.
            diskFault
              One of readOnly, unwritable, rewritten and damaged, or missing.
            stateMachine
              One of blocked, warming and snapshotFails, or missing. Only peers that use the
              RaftPeer library report it.
            catchUp
              Present only while the peer is far behind. It has either entries (how many the peer
              lacks), or received and bytes (the progress and size of a snapshot).
            priority
              The peer's priority. Missing if every peer has priority 1.
            failbackBlockers
              What a failback waits for, if its time is unknown, by the id of the preferred peer.
              A leader reports paused, outdatedService, rehearsal, unprovenRun, laggingLog,
              poorLinks, notReady, coldPeer, unratedLinks, or heldBack if that peer asks it to
              wait. The preferred peer reports poorLinks, silentSystemd, missingProgram, booting,
              fullDisk or notReady.
            configuration
              A digest of the peer's cluster.json, in two parts.
            serviceDigest
              A digest of the service's options, as the peer was started with them. Missing for a
              witness, and for a peer that was set up by hand.
            version
              The version of its raftd.
            differsFromMost, differsFromHere
              Present if the peer's cluster.json differs from that of most peers, or from that of
              the machine where raftctl runs. The value is safety if the ids or the timing differ,
              and otherwise layout. If most peers have differsFromHere, the machine where raftctl
              runs has the old file.
            logBytes, snapshot, store
              Present once the Raft log has an entry. logBytes is its size, snapshot has the index
              and bytes of any snapshot, and store has the store's revision, keys and bytes.
            floatingIPs, holdsFloatingIPs
              In command, with --floating-ip: the addresses as text, and whether this machine has
              them.
            addressOnly, check
              In command, if only the address moves: true, and the state of this machine's health
              check if it runs one: pending, passing, failing, or off during a pause.
            unfit
              In command, with --floating-ip: true if the peer does not lead because it lacks the
              interface, network or carrier for the addresses.
            failing
              In command: why other peers are preferred as the leader. One of run, start, check,
              stuck and network.
            doubt
              In command: something that a unit lacks on this machine, although an earlier command
              or another unit might still provide it.
            systemdSilent
              In command: true if systemd has not answered for 10 s.
            mayBeDown
              In command: true if a unit's main process has ended during that silence, and no health
              check passes.
            strayFloatingIP
              In command: true if another program has given this machine a floating address.
            tooManyFloatingIPs
              In command: true if the service has more than 256 floating IPv6 addresses.
            mayEscape
              In command: true if raftd has CAP_SETUID without CAP_KILL, so that the service could
              start processes that raftd cannot kill.
            lacksGate
              In command: true if a unit has no working gate, the drop-in that keeps it from
              starting without the lease.
            unstoppableWork
              In command: true if a unit has work outside its control group that nothing would end.
            leavesContainer
              In command: true if a unit is certain to leave a container running on a former leader.
            gateOutdated
              In command: true if a unit's gate should be renewed.
            gateExposesRoot
              In command: if a gate, a health check, a hook or a cleanup runs as root, a path
              through which another user can become root.
            checkFindsPeer
              In command: true if the health check could pass by finding the peer's own processes.
            unchecked
              In command: true until the current run of the service has passed its health check.
            lastCheck
              In command: the latest failure of the check until then. Here and in reason, only a
              client that may read the store gets the check's output after its exit status.
            proven
              In command: true once the current run has passed its health check and lasted 2 s
              or, without a check, has lasted 5 s.
            failedTrial
              In command: true if a run failed here before it was proven, and the service then
              worked again on the machine that it came from.
            failedCheck
              In command: true if a failed health check ended the last run.
            lostGuard
              In command: true if the last run ended because raftd's guard process was killed.
            returned
              In command: true if the work of a RaftPeer has returned in this term. Its state stays
              running.
            interruptions, sparingTimeout
              In command: how often an expired lease has stopped the service within an hour, and
              an election timeout in milliseconds that would have prevented it.
            """),
        .init(
            "Findings",
            """
            raftctl check --json prints ok and a list of findings, the worst first. Each finding
            has code, severity, peers and text. The severity outage means that the service is down
            or may run twice. An outage or a fault fails the check. If one finding causes others,
            only the cause is listed, and it takes on their severity. If a test did not finish,
            there is also a list unfinishedTests, each with test (paths or largeDatagrams), peers
            and text. The following codes are stable, but new versions may add more.


            """
                + Finding.Severity.allCases.reversed().map { severity in
                    let codes = Finding.Code.allCases.filter { $0.severity == severity }
                    return "\(severity)\n  " + codes.map(\.rawValue).joined(separator: ", ")
                }.joined(separator: "\n")),
        .init(
            "JSON of other commands",
            """
            With --json, the other commands print these fields.

            raftctl leader, wait, transfer, recover
              The id, address and term of the leader.
            raftctl members
              members, wanted (the ids in the cluster file), waitingFor (sentences), fixed and
              peers. Each peer has id, address, part, reachable, sameIds, disk, history (its
              cluster id) and remark (why it refused a reload, or what its membership change is
              waiting for).
            raftctl watch
              One object for each change, with time, leader, address, term, cause and text.
            raftctl history
              An array of objects with term, leader, address, since, ledMilliseconds, isOver,
              cause and rememberedBy. beganEarlier means that no answering peer saw the leadership
              begin. nobodyBeforeMilliseconds is the preceding gap without a leader, or null if it
              is unknown, and noServiceBeforeMilliseconds is the gap without the service, if it is
              known. If a gap is only a bound, nobodyBeforeIs or noServiceBeforeIs says atMost or
              atLeast. gaveWay means that the previous leader could not reach a majority in time.
              In that case, or after an outage, why has a sentence about it. noServiceSince is the
              beginning of that outage, and stillDown means that it lasts. withinOutage means that
              another object has it. machine is the name that the leader had. gaps lists the
              outages under this leader, each with since, milliseconds, is, isOver, why and cause
              (failed, lease, stopped, lostGuard or systemdSilent). Both kinds of outage have
              reason (a code, as in the manual's Troubleshooting) and reasonPeer. fromFailedCheck
              means that one counts from a failed health check, and times that it is a sum.
              allDown means that all peers were down, and noMajority that most were out of reach.
            raftctl get, put, delete, export
              key and revision. Commands that read also print value, or value64 (Base64) if the
              value is not valid UTF-8.
            raftctl keys
              revision and keys. Each of the keys has key, revision and bytes.
            raftctl serve
              The url that it serves.
            """),
        .init(
            "Events of serve",
            """
            The path /events sends these Server-Sent Events, and a comment every 10 s.

            settings
              Sent first. It has the name and the timing of the cluster, as in cluster.json.
            headline
              Sent after a change. In its text, {since} is a placeholder for a point in time and
              {for} for a duration. sinceMilliseconds says how long ago that point was, or is
              null. tone is good, warning, bad or unknown. It also has facts, findings (each with
              cause, remedy and tone), advice (cause and remedy in one text) and places (each with
              machine, text and tone).
            answers
              Sent before each change of state, and once per heartbeat interval. For each peer, it
              has the milliseconds for which the peer has not confirmed the last state, or null.
            verdict
              Sent before each state, and when it changes. text is the last line of a piped check,
              and tone is good, warning or bad. It also has holdsLease, and leader and term, which
              may be null.
            state
              Sent first, and after a change. It is the same array as /state.
            timers
              Sent once per heartbeat interval, or every 200 ms if no peer answers. In the order
              of the peers, it has the milliseconds left of each election timer, or null.
            history
              Sent first, and after a change. changes is the array of raftctl history --json.
              outages lists all periods without the service, in the same form as gaps, with the
              additional fields is and tone. now is this machine's time in milliseconds since
              1970.
            """),
    ]
}
