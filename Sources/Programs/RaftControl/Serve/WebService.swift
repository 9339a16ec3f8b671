internal import RaftHTTP
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPage
internal import RaftVerdict

/// The routes of `raftctl serve`: the response for each path, and the query that it needs.
struct WebService {
    var server = HTTPServer()

    /// The peers of this machine, by their index.
    var peersHere: [Int] = []

    var configuration: ClusterConfiguration {
        didSet {
            watch.machines = Machines(configuration)
            confirmed = []
        }
    }
    /// The cluster's name in paths; `nil` if the server has only this cluster.
    private let name: String?
    private let hosts: HostNames
    /// The connections that have asked for this cluster's events, some of which may have ended.
    private var streams: [Int] = []
    private let page: Response
    private var lastView: ClusterView?
    private var lastVerdict: String?
    private var timersSentAt: Instant?
    /// For each peer, the request time of its last answer that matches ``lastView``.
    private var confirmed: [Instant?] = []
    /// Tells where the guarded command runs, or how long it has been down.
    var watch: ServiceWatch
    private var lastHeadline: Headline?
    /// Clients that watch and have not yet got the state.
    private var newcomers: [Int] = []

    init(_ configuration: ClusterConfiguration, named name: String? = nil, hosts: HostNames) {
        self.name = name
        self.configuration = configuration
        self.hosts = hosts
        watch = ServiceWatch(Machines(configuration))
        page = Response(
            .ok, .html, Page.live.html, policy: Page.live.policy + "; frame-ancestors 'none'")
    }

    /// The clients that watch this cluster.
    var watchers: [Int] { server.streamingNumbers.filter(streams.contains) }

    /// The path of a request, as a server for only this cluster has it; `nil` if it is about another.
    func ownPath(of request: Request) -> String? {
        guard let name else { return request.path }
        let home = "/cluster/\(name)"
        if request.path.hasPrefix("\(home)/") { return String(request.path.dropFirst(home.count)) }
        return ["/leader", "/health", "/ready"].first { request.path == "\($0)/\(name)" }
    }

    /// The requests about this cluster that wait for a response.
    var waiting: [(number: Int, path: String)] {
        server.waiting.compactMap { number, request in
            guard hosts.contains(request.host), let path = ownPath(of: request) else { return nil }
            return (number, path)
        }
    }

    /// The queries that are needed for the clients that wait or watch.
    var needs: [Questions.Kind] {
        var needs = waiting.compactMap { need(for: $0.path) }
        if !watchers.isEmpty { needs.append(.state) }
        return Questions.Kind.allCases.filter(needs.contains)
    }

    private func need(for path: String) -> Questions.Kind? {
        switch path {
        case "/leader", "/health": .here
        case "/state", "/ready": .state
        case "/metrics": .metrics
        default: nil
        }
    }

    /// Answers the requests that need no query.
    ///
    /// - Returns: Whether a client began to watch.
    mutating func answerAtOnce(at now: Instant) -> Bool {
        for (number, request) in server.waiting {
            guard let host = request.host, !hosts.contains(host) else { continue }
            server.respond(.misdirected(host), to: number, at: now)
        }
        var hasNewWatcher = false
        for (number, path) in waiting where need(for: path) == nil {
            switch path {
            case "/": server.respond(page, to: number, at: now)
            case "*": server.respond(Response(.ok), to: number, at: now)
            case "/events": if beginWatching(number, at: now) { hasNewWatcher = true }
            default: server.respond(Response(.notFound), to: number, at: now)
            }
        }
        return hasNewWatcher
    }

    /// Sends the settings to a client that asks for events; a HEAD request gets no events.
    ///
    /// The state follows after the next query, because the last one that was sent to others is out
    /// of date.
    ///
    /// - Returns: Whether the client began to watch.
    private mutating func beginWatching(_ number: Int, at now: Instant) -> Bool {
        guard server.beginStream(to: number, at: now) else { return false }
        streams = watchers + [number]
        // Without watching clients, the peers were not queried, so nothing is known of that time.
        if watchers.count == 1 { watch = ServiceWatch(watch.machines) }
        newcomers.append(number)
        publish("settings", configuration.settings, to: [number], at: now)
        return true
    }

    /// Answers all requests for a path.
    mutating func respond(_ response: Response, to path: String, at now: Instant) {
        for request in waiting where request.path == path {
            server.respond(response, to: request.number, at: now)
        }
    }
}

// MARK: The cluster

extension WebService {
    /// Answers the requests for the state, and sends the changes to the clients that watch.
    ///
    /// `asked` says for each peer when it was asked for its last answer.
    ///
    /// - Returns: Whether the peers' histories might have changed; new log entries do not count.
    mutating func answer(view: ClusterView, asked: [Instant?] = [], at now: Instant) -> Bool {
        respond(Response(.ok, .json, view.json), to: "/state", at: now)
        answerReady(view, at: now)
        defer {
            newcomers = []
            confirmed = asked
        }
        guard !watchers.isEmpty else { return false }
        publishHeadline(of: view, at: now)
        guard view.withoutSpans != lastView else {
            publish(view, to: newcomers, at: now)
            publishTimers(of: view, asked, at: now)
            return false
        }
        let isRemembered = view.withoutSpans.withoutLog != lastView?.withoutLog
        publishAnswers(confirmed, at: now)
        lastView = view.withoutSpans
        lastVerdict = view.toldVerdict
        timersSentAt = now
        publish(view, to: watchers, at: now)
        return isRemembered
    }

    /// Sends the headline to new clients, and to all if it has changed.
    private mutating func publishHeadline(of view: ClusterView, at now: Instant) {
        let headline = watch.headline(for: view, at: now).steady(after: lastHeadline)
        let receivers = headline == lastHeadline ? newcomers : watchers
        publish("headline", headline.json(at: now), to: receivers, at: now)
        lastHeadline = headline
    }

    /// Sends the verdict and the state to these clients.
    private mutating func publish(_ view: ClusterView, to numbers: [Int], at now: Instant) {
        guard !numbers.isEmpty else { return }
        publish("verdict", view.toldVerdict, to: numbers, at: now)
        publish("state", view.json, to: numbers, at: now)
    }

    /// Sends an event to these clients, or to all that watch.
    private mutating func publish(
        _ name: String, _ data: String, to numbers: [Int]? = nil, at now: Instant
    ) {
        let event = ServerSentEvent.event(name, data: data)
        for number in numbers ?? watchers { server.publish(event, to: number, at: now) }
    }

    /// Sends the election timers once per heartbeat, and the verdict if its text has changed.
    ///
    /// The timers change all the time; everything else is sent only when it changes.
    private mutating func publishTimers(of view: ClusterView, _ asked: [Instant?], at now: Instant)
    {
        guard timersSentAt.map({ now - $0 >= freshness }) ?? true else { return }
        timersSentAt = now
        publishAnswers(asked, at: now)
        publish("timers", view.timers, at: now)
        let verdict = view.toldVerdict
        guard verdict != lastVerdict else { return }
        lastVerdict = verdict
        publish("verdict", verdict, at: now)
    }

    /// Sends how many milliseconds ago each peer was certainly in the state that the last `state`
    /// event shows.
    ///
    /// A frozen leader does not report the end of its lease, so the page has to compute it. Because
    /// the time counts from the question, the lease never ends later than the first answer of a
    /// successor.
    private mutating func publishAnswers(_ asked: [Instant?], at now: Instant) {
        guard !asked.isEmpty else { return }
        let ages = asked.map { $0.map { "\((now - $0).milliseconds)" } ?? "null" }
        publish("answers", "[\(ages.joined(separator: ","))]", at: now)
    }

    mutating func answer(metrics text: String?, at now: Instant) {
        respond(
            text.map { Response(.ok, .metrics, $0) } ?? Response(.serviceUnavailable),
            to: "/metrics", at: now)
    }

    /// Sends the history to the clients that watch, and the time of this machine, because theirs
    /// may differ.
    ///
    /// `changes` is the array of `raftctl history --json`; `time` is in milliseconds since 1970.
    mutating func publish(history changes: String, outages: String, time: UInt64, at now: Instant) {
        publish(
            "history", #"{"now":\#(time),"changes":\#(changes),"outages":\#(outages)}"#, at: now)
    }
}
