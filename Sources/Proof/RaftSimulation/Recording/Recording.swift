internal import Raft

/// A complete record of a simulated run, which a web page can play back.
///
/// A recording consists of two lists that refer to each other by index. `events` has every step of
/// a peer with its cause and the resulting state, as well as external events such as crashes.
/// `datagrams` has every datagram with the events that sent and read it. The page can therefore
/// trace any decision back to the messages that led to it.
///
/// A `Recorder` builds the recording if ``Settings/recordsDatagrams`` is set. `raftsim --page` and
/// the lessons use ``json``, whose format <doc:Recordings> describes, and `raftsim --svg` uses
/// ``svgImage``.
package struct Recording: Hashable, Sendable {
    var title: String

    /// The command line that reproduces the run, or `nil` if none is known.
    package var command: String?

    let peers: [NodeID]

    let timing: Timing

    var begin = TrueTime.zero, end = TrueTime.zero

    /// Whether the recording has been simplified for beginners by
    /// `simplified(from:showingTimers:)`.
    var isSimplified = false

    /// A description of each command in the log, such as `x=1`, in log order.
    ///
    /// If this is empty, the page shows the terms of the entries instead.
    var commands: [String] = []

    /// All events of the run, in chronological order.
    var events: [Event] = []

    /// All datagrams of the run, in the order in which they were sent.
    var datagrams: [Datagram] = []

    /// A step of a peer, or an external event that affects a peer or the network.
    struct Event: Hashable, Sendable {
        let time: TrueTime

        /// The index of the affected peer, or `nil` if the event affects the network.
        let peer: Int?

        var cause: EventCause

        var observations: [Observation] = []

        /// The peer's state after the event, or `nil` if the event did not change it.
        var state: RecordedPeerState?
    }

    /// The reason why a recorded event happened.
    enum EventCause: Hashable, Sendable {
        /// The peer read the datagram, or the host's refusal notice, at this index in
        /// `Recording.datagrams`.
        case datagram(Int)
        /// The peer took a step for another reason, such as its clock or a proposal.
        case input(EventKind)
        /// An external event, such as a crash, affected the peer or the network.
        case world(ExternalEvent)
    }

    /// A peer's state at one moment, with its deadlines converted from its own clock to true
    /// simulation time.
    struct RecordedPeerState: Hashable, Sendable {
        let inspection: NodeStateSummary
        var votes: NodeStateSummary.Votes?
        var electionDeadline: TrueTime?
        var lease: Range<TrueTime>?

        /// The contents of the peer's store as text, such as `x=1, y=2`.
        ///
        /// This is `nil` unless a script has recorded the contents.
        var store: String?

        /// Whether the service is running on the peer's machine, or `nil` if it has never run
        /// there.
        var runsCommand: Bool?
    }

    /// A datagram between two peers.
    ///
    /// A duplicate is recorded as a separate datagram.
    struct Datagram: Hashable, Sendable {
        /// The `content` of a "connection refused" error.
        static let refusal = #"{"rpc":"refused"}"#

        /// The machine indices of the sending and the receiving peer.
        let sender, receiver: Int

        /// The JSON object that goes over the wire.
        let content: String

        let departure: TrueTime

        /// The index of the event that sent the datagram, or `nil` if the recording has no such
        /// event.
        var sendingEvent: Int?

        /// The time at which the datagram reaches the receiver's host, or `nil` if the network
        /// loses it.
        let arrival: TrueTime?

        /// Whether the datagram is lost because its link is cut, and not by random packet loss.
        let isCut: Bool

        /// The index of the event in which the receiver read the datagram, or `nil` if it was never
        /// read.
        var receivingEvent: Int?
    }

    init(of settings: Settings) {
        title = "\(settings.peers) peers, seed \(settings.seed)"
        peers = (0..<settings.peers).map { NodeID(at: $0) }
        timing = settings.timing
    }
}

extension SimulatedCluster {
    /// The recording of the run so far, or `nil` if the settings do not enable recording.
    package var recording: Recording? {
        guard var recording = trace.recorder?.recording else { return nil }
        recording.end = now
        return recording
    }
}

extension Recording.EventCause {
    /// The kind of cause of a recorded event, whose raw value is the name that the web page uses.
    enum EventKind: String, Hashable, Sendable, CaseIterable {
        case datagram, clock, transfer, proposal
        /// An input to a peer that is not a datagram, a timer, a transfer request or a proposal.
        case told
        /// These two kinds occur only in simplified recordings, where they mark the peers' initial
        /// states and the expiry of an election timer.
        case beginning, timeout
        case started, killed, lostPower, paused, resumed, wiped, diskFailed
        case linkFault, partition, linksCut, linksMended
        case forgedRefusal, willSent
        case write, written, fenced, applied
        case command, guardFault, stopRequest, move, configuration, members, healing, trial
    }

    var kind: EventKind {
        switch self {
        case .datagram: .datagram
        case .input(let kind): kind
        case .world(let event): event.kindAndText.kind
        }
    }
}
