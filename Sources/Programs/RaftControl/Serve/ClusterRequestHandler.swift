internal import RaftHTTP
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPage
internal import RaftJSON
internal import RaftVerdict

/// Answers the HTTP requests that `raftctl serve` receives about one cluster.
///
/// The handler performs no I/O. It tells its `ClusterWebsite` which queries the waiting requests
/// need, and turns the results into responses.
///
/// A client that requests `/events`, as the live page does, becomes a *watcher* and receives
/// server-sent events: `settings` once, `headline`, `verdict`, `state` and `history` when they
/// change, and `timers` and `answers` about once per heartbeat interval.
struct ClusterRequestHandler {
    /// The HTTP server that all clusters share.
    ///
    /// The server is only on loan: `ClusterWebsite` swaps it into this property before it calls the
    /// handler, and takes it back afterwards.
    var server = HTTPServer()

    /// The indices in `configuration.peers` of the peers that run on this machine.
    var localPeerIndices: [Int] = []

    var configuration: ClusterConfiguration {
        didSet {
            headlineBuilder.machines = MachineNames(configuration)
            confirmationTimes = []
        }
    }
    /// The name that identifies the cluster in URL paths.
    ///
    /// It is `nil` if the server has only this cluster.
    private let name: String?
    private let hosts: AllowedHostNames
    /// The ids of the connections that have requested this cluster's event stream.
    ///
    /// Some of them may have closed since.
    private var streams: [Int] = []
    private var lastView: ClusterView?
    private var lastVerdict: String?
    private var timersSentAt: Instant?
    /// For each peer, when its state in `lastView` was last confirmed.
    ///
    /// A reply with an unchanged state counts as a confirmation. The stored time is when the
    /// request for that reply was sent.
    private var confirmationTimes: [Instant?] = []
    /// Builds the page's headline, which says where the service runs or how long it has been down.
    var headlineBuilder: HeadlineBuilder
    private var lastHeadline: StatusHeadline?
    /// The connections that have opened the event stream but have not received the cluster's state
    /// yet.
    private var newWatchers: [Int] = []

    /// The live page, which all clusters share because its scripts take long to hash.
    private static let page = Response(
        .ok, .html, ClusterVisualizationPage.live.html,
        contentSecurityPolicy: ClusterVisualizationPage.live.contentSecurityPolicy
            + "; frame-ancestors 'none'")

    init(_ configuration: ClusterConfiguration, named name: String? = nil, hosts: AllowedHostNames)
    {
        self.name = name
        self.configuration = configuration
        self.hosts = hosts
        headlineBuilder = HeadlineBuilder(MachineNames(configuration))
    }

    /// The ids of the open connections that receive this cluster's event stream.
    var watchers: [Int] { server.streamingConnections.filter(streams.contains) }

    /// Returns the path of a request relative to this cluster, or `nil` if the request is not about
    /// this cluster.
    ///
    /// For example, if the server has several clusters, both `/cluster/web/health` and
    /// `/health/web` become `/health` for the cluster `web`.
    func relativePath(of request: Request) -> String? {
        guard let name else { return request.path }
        let home = "/cluster/\(name)"
        if request.path.hasPrefix("\(home)/") { return String(request.path.dropFirst(home.count)) }
        return ["/leader", "/health", "/ready"].first { request.path == "\($0)/\(name)" }
    }

    /// The unanswered HTTP requests for this cluster, each with its connection number and relative
    /// path.
    var waitingRequests: [(number: Int, path: String)] {
        server.waitingRequests.compactMap { number, request in
            guard hosts.allows(request.host), let path = relativePath(of: request) else {
                return nil
            }
            return (number, path)
        }
    }

    /// The kinds of queries that are needed to answer the waiting requests and to feed the event
    /// streams.
    var neededQueries: [QueryScheduler.QueryKind] {
        var needs = waitingRequests.compactMap { queryKind(for: $0.path) }
        if !watchers.isEmpty { needs.append(.state) }
        return QueryScheduler.QueryKind.allCases.filter(needs.contains)
    }

    /// Returns the kind of peer query that is needed to serve a URL path, or `nil` if none is
    /// needed.
    private func queryKind(for path: String) -> QueryScheduler.QueryKind? {
        switch path {
        case "/leader", "/health": .localState
        case "/state", "/ready": .state
        case "/metrics": .metrics
        default: nil
        }
    }

    /// Answers the requests that need no query of the peers, and rejects those for an unknown host
    /// name.
    ///
    /// - Returns: Whether a client has started to watch the event stream.
    mutating func answerRequestsThatNeedNoQuery(at now: Instant) -> Bool {
        for (number, request) in server.waitingRequests {
            guard let host = request.host, !hosts.allows(host) else { continue }
            server.respond(.unknownHostResponse(forHost: host), to: number, at: now)
        }
        var hasNewWatcher = false
        for (number, path) in waitingRequests where queryKind(for: path) == nil {
            switch path {
            case "/": server.respond(Self.page, to: number, at: now)
            case "*": server.respond(Response(.ok), to: number, at: now)
            case "/events": if startEventStream(number, at: now) { hasNewWatcher = true }
            default: server.respond(Response(.notFound), to: number, at: now)
            }
        }
        return hasNewWatcher
    }

    /// Starts the event stream on a connection, and sends the cluster's settings as the first
    /// event.
    ///
    /// The cluster's state is not sent yet, because the cached state is out of date. It follows
    /// after the next query of the peers. A HEAD request gets no events.
    ///
    /// - Returns: Whether the stream was started.
    private mutating func startEventStream(_ number: Int, at now: Instant) -> Bool {
        guard server.beginStream(to: number, at: now) else { return false }
        streams = watchers + [number]
        // The peers were not polled while nobody was watching, so the earlier observations are
        // discarded.
        if watchers.count == 1 { headlineBuilder = HeadlineBuilder(headlineBuilder.machines) }
        newWatchers.append(number)
        publishEvent("settings", configuration.settingsEventJSON, to: [number], at: now)
        return true
    }

    /// Sends the same response to all waiting requests for a path.
    mutating func respond(_ response: Response, to path: String, at now: Instant) {
        for request in waitingRequests where request.path == path {
            server.respond(response, to: request.number, at: now)
        }
    }
}

// MARK: The cluster

extension ClusterRequestHandler {
    /// Answers the requests for `/state` and `/ready`, and publishes any changes on the event
    /// stream.
    ///
    /// `requestTimes` has one element per peer: the send time of the request behind that peer's
    /// latest reply.
    ///
    /// - Returns: Whether the history of leader changes should be queried again, because the
    ///   cluster's state has changed. New log entries alone do not count as a change.
    mutating func answerStateRequests(
        view: ClusterView, requestTimes: [Instant?] = [], at now: Instant
    )
        -> Bool
    {
        respond(Response(.ok, .json, view.json), to: "/state", at: now)
        answerReadinessChecks(view, at: now)
        defer {
            newWatchers = []
            confirmationTimes = requestTimes
        }
        guard !watchers.isEmpty else { return false }
        publishHeadline(of: view, at: now)
        guard view.withoutTimers != lastView else {
            publishClusterState(view, to: newWatchers, at: now)
            publishElectionTimers(of: view, requestTimes, at: now)
            return false
        }
        let mayHaveNewHistory =
            view.withoutTimers.withoutLogProgress != lastView?.withoutLogProgress
        publishReplyAges(confirmationTimes, at: now)
        lastView = view.withoutTimers
        lastVerdict = view.verdictEventJSON
        timersSentAt = now
        publishClusterState(view, to: watchers, at: now)
        return mayHaveNewHistory
    }

    /// Sends the status headline to the clients of the event stream.
    ///
    /// If the headline is unchanged, only new clients receive it.
    private mutating func publishHeadline(of view: ClusterView, at now: Instant) {
        let headline = headlineBuilder.headline(for: view, at: now).ignoringTimestampJitter(
            from: lastHeadline)
        let receivers = headline == lastHeadline ? newWatchers : watchers
        publishEvent("headline", headline.json(at: now), to: receivers, at: now)
        lastHeadline = headline
    }

    /// Sends the `verdict` and `state` events to the given connections.
    private mutating func publishClusterState(
        _ view: ClusterView, to numbers: [Int], at now: Instant
    ) {
        guard !numbers.isEmpty else { return }
        publishEvent("verdict", view.verdictEventJSON, to: numbers, at: now)
        publishEvent("state", view.json, to: numbers, at: now)
    }

    /// Sends an event to the given connections, or to all watching clients if `numbers` is `nil`.
    private mutating func publishEvent(
        _ name: String, _ data: String, to numbers: [Int]? = nil, at now: Instant
    ) {
        let event = ServerSentEvent.event(name, data: data)
        for number in numbers ?? watchers { server.publish(event, to: number, at: now) }
    }

    /// Sends the peers' election timers to the event stream, at most once per heartbeat interval.
    ///
    /// The timers change all the time, so they are sent periodically rather than after every
    /// change. The cluster's health verdict is sent along with them if it has changed.
    private mutating func publishElectionTimers(
        of view: ClusterView, _ requestTimes: [Instant?], at now: Instant
    ) {
        if let lastSent = timersSentAt, now - lastSent < maximumResultAge { return }
        timersSentAt = now
        publishReplyAges(requestTimes, at: now)
        publishEvent("timers", view.timersEventJSON, at: now)
        let verdict = view.verdictEventJSON
        guard verdict != lastVerdict else { return }
        lastVerdict = verdict
        publishEvent("verdict", verdict, at: now)
    }

    /// Sends the `answers` event, which tells the live page how old each peer's displayed state is,
    /// in milliseconds.
    ///
    /// A frozen leader cannot report that its lease has ended, so the page works out the end from
    /// these ages. Each age is measured from when the request was sent, not from when the reply
    /// arrived. That way the page never shows an old lease as lasting beyond the next leader's
    /// first reply.
    private mutating func publishReplyAges(_ requestTimes: [Instant?], at now: Instant) {
        guard !requestTimes.isEmpty else { return }
        let ages = requestTimes.map { $0.map { "\((now - $0).milliseconds)" } ?? "null" }
        publishEvent("answers", "[\(ages.joined(separator: ","))]", at: now)
    }

    /// Answers the requests for `/metrics` with the given text, or with status 503 if `text` is
    /// `nil`.
    mutating func answerMetricsRequests(with text: String?, at now: Instant) {
        respond(
            text.map { Response(.ok, .metrics, $0) } ?? Response(.serviceUnavailable),
            to: "/metrics", at: now)
    }

    /// Sends the history of leader changes to the clients of the event stream.
    ///
    /// `changes` is the array that `raftctl history --json` prints. `time` is this machine's
    /// current time in milliseconds since 1970. It is included because a client's clock may differ.
    /// `notice` says which peers are missing from the history.
    mutating func publish(
        history changes: String, outages: String, notice: String?, time: UInt64, at now: Instant
    ) {
        let more = notice.map { #","notice":\#($0.quoted)"# } ?? ""
        publishEvent(
            "history", #"{"now":\#(time),"changes":\#(changes),"outages":\#(outages)\#(more)}"#,
            at: now)
    }
}
