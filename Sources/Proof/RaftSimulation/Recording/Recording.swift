internal import Raft

/// A complete run, for playback on the page.
///
/// It has every step with its cause, and every datagram with the steps that sent and read it.
///
/// ``json`` encodes it for the page; <doc:Recordings> describes the format.
package struct Recording: Hashable, Sendable {
    var title: String

    /// The command that reproduces the run, if any.
    package var command: String?

    let peers: [NodeID]

    let timing: Timing

    var begin = TrueTime.zero, end = TrueTime.zero

    /// Whether it has only what a beginner needs; see ``plain(from:hasTimers:)``.
    var isPlain = false

    /// The commands of the log in words, by their indices; empty if the page shows their terms.
    var commands: [String] = []

    /// All events, in order.
    var events: [Event] = []

    /// All datagrams, in the order sent.
    var datagrams: [Datagram] = []

    struct Event: Hashable, Sendable {
        let time: TrueTime

        /// The index of the affected peer; `nil` for the network.
        let peer: Int?

        var cause: Cause

        var observations: [Observation] = []

        /// The peer's state afterwards; `nil` if unchanged.
        var state: State?
    }

    /// Why something happened.
    enum Cause: Hashable, Sendable {
        /// A datagram or a refusal was read.
        case datagram(Int)
        /// The peer took a step for another reason, such as its clock or a proposal.
        case input(Kind)
        case world(WorldEvent)
    }

    /// A peer's state, with its deadlines in true time.
    struct State: Hashable, Sendable {
        let inspection: Inspection
        var votes: Inspection.Votes?
        var electionDeadline: TrueTime?
        var lease: Range<TrueTime>?

        /// The keys and values of its store in words, if a script has looked at them.
        var store: String?

        /// Whether the service runs beside it; `nil` if it never has.
        var runsCommand: Bool?
    }

    /// One datagram; a duplicate is recorded separately.
    struct Datagram: Hashable, Sendable {
        /// The content of a notice that no process listens at the destination.
        static let refusal = #"{"rpc":"refused"}"#

        /// The indices of the two peers.
        let sender, receiver: Int

        /// The JSON object that goes over the wire.
        let content: String

        let departure: TrueTime

        /// The event that sent it.
        var cause: Int?

        /// When it reaches its host; `nil` if the network loses it.
        let arrival: TrueTime?

        /// Whether it is lost because the link is cut, rather than by accident.
        let isCut: Bool

        /// The event in which it was read, if it was.
        var reading: Int?
    }

    init(of settings: Settings) {
        title = "\(settings.peers) peers, seed \(settings.seed)"
        peers = (0..<settings.peers).map { NodeID(at: $0) }
        timing = settings.timing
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
    enum Kind: String, Hashable, Sendable, CaseIterable {
        case datagram, clock, transfer, proposal, told
        /// Only in a plain recording: its first states, and an election timer that runs out.
        case beginning, timeout
        case started, killed, lostPower, paused, resumed, wiped, diskFailed
        case linkFault, partition, linksCut, linksMended
        case forgedRefusal, willSent
        case write, written, fenced, applied
        case command, guardFault, stopRequest, move, configuration, members, healing, trial
    }

    var kind: Kind {
        switch self {
        case .datagram: .datagram
        case .input(let kind): kind
        case .world(let event): event.account.kind
        }
    }
}
