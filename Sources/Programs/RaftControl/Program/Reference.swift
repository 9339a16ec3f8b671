internal import RaftCommandLine
internal import RaftVerdict

extension Raftctl {
    /// The sections of the manual page that document the machine-readable output: JSON fields,
    /// finding codes and events.
    static let referenceSections: [ProgramSyntax.HelpSection] = [
        .init(
            "JSON of state",
            """
            New versions only add fields. raftctl state --json prints an array with an object
            for each peer.

            id, address
              as in cluster.json
            reachable
              whether it answered. If not, reason says why, and the other fields are missing
            role, term
              follower, candidate or leader; its term
            leader, votedFor
              ids; null if there is none
            cause
              why the leader was elected
            commitIndex, lastLogIndex, lastLogTerm
              its log
            isLeader, holdsLease
              true or false
            lease
              rest of the lease in milliseconds, or null. Asking for it delays a failover, so
              poll /state, which omits it for the leader
            electionTimer
              milliseconds until it stands for election; missing for a leader
            key
              id of its signing key, if any: eight hexadecimal digits
            mayVote, awaitedPeers
              whether it may vote, and has any lost log back; the peers that it waits for
            members, otherHistory
              ids of the members that it knows, unless the cluster is fixed; ids of peers with
              another history, if any
            unheard
              ids of the members from which no datagram arrives, if any are known
            replayed
              ids of the silent peers whose datagrams keep counting as replayed, if any
            distant, fittingTimeout
              ids of the leader's followers that are too far away; a timeout for them in milliseconds
            shortened
              true if the reply had no room for some fields, so that a missing one says nothing
            reloadRefused, restartKeys
              why it refused its last reload; the reloaded keys that need a restart
            stranger
              id, address and kind of a machine that it hears but does not work with: an elder
              holds up its founding, a member its recovery, and a foreign one has another
              history
            bootstrap
              false if its file says so, otherwise missing
            drained, paused, diskFull, diskHung
              true, or missing
            diskFault
              readOnly, unwritable, rewritten or damaged, or missing
            stateMachine
              only from the library RaftPeer: blocked, warming or snapshotFails, or missing
            catchUp
              only while the peer is far behind: the entries that it lacks, or received of the
              bytes of a snapshot
            priority
              only if any peer's priority is not 1
            configuration
              digest of its cluster.json, in two parts
            version
              version of its raftd
            differsFromMost, differsFromHere
              its cluster.json differs from that of most peers, or of the asking machine: safety
              if ids or timing do, else layout. If most peers have differsFromHere, the asking
              machine has the old file
            logBytes, snapshot, store
              once the log has an entry: its size; index and bytes of any snapshot; revision,
              keys and bytes of the store
            floatingIPs, holdsFloatingIPs, unfit
              in command, with --floating-ip: the addresses as text; whether this machine has them;
              true if it does not lead because it lacks their interface, network or carrier
            failing
              in command: why the peer comes late as a leader: run, start, check, stuck or network
            strayFloatingIP
              in command: true if another program has given this machine a floating address
            lacksGate, mayEscape
              in command: true if a unit has no gate that holds; if raftd has CAP_SETUID without
              CAP_KILL
            gateOutdated, gateExposesRoot
              in command: true if a unit's gate should be renewed; if it has to run as root,
              a path through which another user can become root
            unchecked, failedCheck
              in command: true until this run has passed its health check; if that ended the last run
            interruptions, sparingTimeout
              in command: how often a lapsed lease has ended it within an hour; an election timeout
              in milliseconds that would have spared it
            """),
        .init(
            "Findings",
            """
            raftctl check --json prints ok, and findings with code, severity, peers and text, the
            worst first. An outage means that the service is away or may run twice; it fails the
            check, and so does a fault. A finding hides those that it causes, and takes their
            severity. These codes are stable; new versions may add some.


            """
                + Finding.Severity.allCases.reversed().map { severity in
                    let codes = Finding.Code.allCases.filter {
                        $0.defaultImpact.severity == severity
                    }
                    return "\(severity)\n  " + codes.map(\.rawValue).joined(separator: ", ")
                }.joined(separator: "\n")),
        .init(
            "JSON of other commands",
            """
            With --json, the other commands print these fields.

            raftctl leader, wait, transfer, recover
              id, address, term
            raftctl members
              members, wanted (the ids of the file), waitingFor (sentences), fixed; peers, each
              with id, address, part, reachable, sameIds, disk, history, and remark (why it has
              refused a reload, or what its change waits for)
            raftctl watch, one object for each change
              time, leader, address, term, cause, text
            raftctl history, an array
              term, leader, address, since, beganEarlier (no answering peer saw it begin),
              ledMilliseconds, isOver, nobodyBeforeMilliseconds (gap without a leader, null if
              unknown), noServiceBeforeMilliseconds (gap without a service, if known),
              nobodyBeforeIs and noServiceBeforeIs (atMost or atLeast, if that gap is only a
              bound), cause, rememberedBy, why (a sentence, if the service failed before), gaps
              (under this leader: since, milliseconds, isOver, why; cause: failed, lease, stopped)
            raftctl get, put, delete, export
              key, revision; if it reads, value, or value64 (Base64) for bytes that are not
              UTF-8
            raftctl keys
              revision, and keys with key, revision and bytes of each
            raftctl serve
              url
            """),
        .init(
            "Events of serve",
            """
            The path /events sends these Server-Sent Events, and a comment every 10 s.

            settings
              Sent first. name and timing, as in cluster.json
            headline
              Sent after a change. text, in which {since} and {for} stand for a moment and a
              span; sinceMilliseconds (ago) or null; tone: good, warning, bad or unknown; facts;
              findings, each with cause, remedy and tone; advice, which is both in one text;
              places, each with machine, text and tone
            answers
              Sent before each change of state, and once in a heartbeat. for how many
              milliseconds each peer has not confirmed the last state, or null
            verdict
              Sent before each state, and when it changes. text: the last line of raftctl check;
              tone: good, warning or bad; leader and term, or null; holdsLease
            state
              Sent first, and after a change. the array of /state
            timers
              Sent once in a heartbeat; every 200 ms if no peer answers. milliseconds left of
              each election timer, in the order of the peers, or null
            history
              Sent first, and after a change. changes: the array of raftctl history --json;
              outages: all times without the service, like its gaps, with is and tone; now:
              this machine's time in milliseconds since 1970
            """),
    ]
}
