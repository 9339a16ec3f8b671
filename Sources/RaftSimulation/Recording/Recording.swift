package import Raft

/// A complete run, for playback on the page.
///
/// It has every step with its cause, and every datagram with the steps that sent and read it.
///
/// ``json`` encodes it for the page; <doc:Recordings> describes the format.
package struct Recording: Hashable, Sendable {
    package var title: String

    /// The command that reproduces the run, if any.
    package var command: String?

    /// The peers, by their ids.
    package let peers: [NodeID]

    package let timing: Timing

    /// When it ends.
    package internal(set) var end = TrueTime.zero

    /// All events, in order.
    package internal(set) var events: [Event] = []

    /// All datagrams, in the order sent.
    package internal(set) var datagrams: [Datagram] = []

    package struct Event: Hashable, Sendable {
        /// When, in true time.
        package let time: TrueTime

        /// The index of the affected peer; `nil` for the network.
        package let peer: Int?

        package let cause: Cause

        package internal(set) var observations: [Observation] = []

        /// The peer's state afterwards; `nil` if unchanged.
        package internal(set) var state: State?
    }

    /// Why something happened.
    package enum Cause: Hashable, Sendable {
        /// A datagram or a refusal was read.
        case datagram(Int)
        /// A peer's timer expired.
        case clock
        /// Somebody asked the leader to hand over.
        case transferRequested
        /// A client proposed a command.
        case proposal
        /// The peer got an input other than a datagram.
        case told
        /// An external event occurred.
        case world(WorldEvent)
    }

    /// A peer's state, with its deadlines in true time.
    package struct State: Hashable, Sendable {
        let inspection: Inspection
        let electionDeadline: TrueTime?
        let lease: Range<TrueTime>?

        /// Whether the service runs beside it; `nil` if it never has.
        var runsCommand: Bool?
    }

    /// One datagram; a duplicate is recorded separately.
    package struct Datagram: Hashable, Sendable {
        package enum Content: Hashable, Sendable {
            /// A message, as the JSON object that goes over the wire.
            case message(String)
            /// A notice that no process listens at the destination.
            case refusal
        }

        package enum Fate: Hashable, Sendable {
            /// It reaches its host at this time.
            case arrives(TrueTime)
            /// The network loses it, because the link is cut or by accident.
            case lost(isCut: Bool)
        }

        /// The indices of the two peers.
        package let sender, receiver: Int

        package let content: Content

        /// When it left.
        package let departure: TrueTime

        /// The event that sent it.
        package let cause: Int?

        package let fate: Fate

        /// The event in which it was read, if it was.
        package internal(set) var reading: Int?
    }

    init(of settings: Settings) {
        title = "\(settings.peers) peers, seed \(settings.seed)"
        peers = (0..<settings.peers).map { NodeID(at: $0) }
        let timeouts = peers.indices.map { settings.timing(of: $0).electionTimeout }
        let shortest = timeouts.map(\.lowerBound).min() ?? .zero
        let longest = timeouts.map(\.upperBound).max() ?? .zero
        timing = Timing(
            heartbeatInterval: settings.timing.heartbeatInterval,
            electionTimeout: shortest...longest)
    }
}

extension SimulatedCluster {
    /// The whole run so far; `nil` if recording is off.
    package var recording: Recording? {
        guard var recording = trace.recorder?.recording else { return nil }
        recording.end = now
        return recording
    }
}

extension Recording.Cause {
    /// The kind of a cause, by the name that the page uses.
    package enum Kind: String, Hashable, Sendable, CaseIterable {
        case datagram, clock, transfer, proposal, told
        case started, killed, lostPower, paused, resumed, wiped, diskFailed
        case linkFault, partition, linksCut, linksMended
        case forgedRefusal, willSent
        case written, fenced
        case command, guardFault, stopRequest, move, configuration, healing, trial
    }

    package var kind: Kind {
        switch self {
        case .datagram: .datagram
        case .clock: .clock
        case .transferRequested: .transfer
        case .proposal: .proposal
        case .told: .told
        case .world(let event): event.account.kind
        }
    }
}

extension Observation {
    /// The `reason` field of the log record, if any.
    var reason: String? {
        for case .text(let word) in fields.filter({ $0.name == "reason" }).map(\.value) {
            return word
        }
        return nil
    }
}

/// The content of one page: one or more runs and their narration.
package struct RecordedRuns: Hashable, Sendable {
    package var recordings: [Recording]

    /// A sentence about a moment.
    package struct Passage: Hashable, Sendable {
        /// The run, and the event in it, by their indices.
        package let recording, event: Int

        /// The sentence.
        package let text: String

        /// Further explanation, shown on request.
        package let details: String?

        /// The moments that the sentence refers to, which must be visible.
        package let sights: [TrueTime]

        /// The verified facts, in their fixed wording.
        package let facts: [String]
    }

    /// Another page, which is best read after this one.
    package struct Successor: Hashable, Sendable {
        /// Its file name without the extension, and its title.
        package let name, title: String
    }

    package var title: String?

    package var introduction: String?

    /// The narration, in order.
    package var passages: [Passage] = []

    /// The next page; `nil` if this is the last one.
    package var next: Successor?

    package init(of recordings: [Recording]) { self.recordings = recordings }
}
