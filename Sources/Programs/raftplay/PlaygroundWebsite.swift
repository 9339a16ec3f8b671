import CRaftPlayground
import Raft
import RaftHTTP
import RaftHTTPSockets
import RaftJSON
import RaftPOSIX
import RaftPage

/// The playground's HTTP server.
///
/// | request | result |
/// | --- | --- |
/// | `GET /` | the page |
/// | `GET /events` | the recent records of the ``Timeline``, and then each new one |
/// | `GET /election` | the records of the latest election |
/// | `GET /lessons/NAME.html` | a lesson, if `raftsim --stories` has written it |
/// | `POST /peers/2/kill` | causes a ``Fault``; `restore` in place of its name undoes it |
/// | `POST /cluster/write` | starts an ``Experiment`` |
///
/// ``Access`` decides who may send these requests.
final class PlaygroundWebsite {
    private let access: Access
    private let cluster: PlaygroundCluster
    private let experiments: Experiments
    private let lessonsDirectory: String
    private let listener: TCPListener
    private var sockets: HTTPSockets
    private var server: HTTPServer

    /// Tells this playground from an earlier one on the same port, whose page may still be open.
    private let runID = randomHexadecimal(digits: 8)

    init(
        for cluster: PlaygroundCluster, _ experiments: Experiments, lessons: String,
        listener: consuming TCPListener, access: Access
    ) throws(SystemError) {
        sockets = try HTTPSockets(
            listener: listener.descriptor, bytesPerRead: 4_096, acceptsPerIteration: 64)
        var limits = RaftHTTP.Limits()
        // No action has a body, but a limit of 0 would forbid POST.
        limits.contentBytes = 1_024
        limits.maximumStreams = 16
        // A new stream begins with all recent records, which must fit.
        limits.streamBacklogBytes = 1 << 22
        limits.allowedMethodsForPath = { Self.isAction($0) ? [.post] : [.get, .head] }
        server = HTTPServer(limits)
        self.listener = listener
        self.access = access
        self.cluster = cluster
        self.experiments = experiments
        lessonsDirectory = lessons
    }

    /// The descriptor that the event loop must wait on.
    var descriptor: CInt { sockets.descriptor }

    /// When ``advance()`` must be called at the latest, or `nil` if no timer is pending.
    var deadline: Instant? { [server.deadline, sockets.deadline].compactMap(\.self).min() }

    /// Answers the waiting requests, and sends the new records to the open pages.
    func advance() throws(SystemError) {
        let now = Instant.now
        _ = try sockets.acceptAndReceive(into: &server, at: now) { () throws(SystemError) in
            try listener.accept()
        }
        for (number, request) in server.waitingRequests {
            // A stream that begins now gets the recent records, and must not get them again.
            publishNewRecords(at: now)
            answer(request, on: number, at: now)
        }
        publishNewRecords(at: now)
        server.advance(to: now)
        for number in server.connectionNumbers {
            try sockets.sendOutput(to: number, from: &server, at: now)
        }
    }

    private func publishNewRecords(at now: Instant) {
        let records = cluster.timeline.takeUnpublishedRecords()
        if !records.isEmpty { server.publish(.event("records", data: array(records)), at: now) }
    }

    private func answer(_ request: Request, on number: Int, at now: Instant) {
        do {
            try access.checkHost(of: request)
            if request.path == "/events", request.method == .get {
                try beginStream(for: request, on: number, at: now)
            } else {
                server.respond(try response(to: request), to: number, at: now)
            }
        } catch {
            server.respond(error.response, to: number, at: now)
        }
    }

    private func beginStream(for request: Request, on number: Int, at now: Instant) throws(Refusal)
    {
        if let query = request.query, query.hasPrefix("run="), query != "run=\(runID)" {
            throw Refusal(.conflict, "This page belongs to an earlier playground. Reload it.")
        }
        try access.checkReading(request)
        guard server.beginStream(to: number, at: now) else { return }
        let records = array(cluster.timeline.recentRecords)
        server.publish(.event("records", data: records), to: number, at: now)
    }

    private func response(to request: Request) throws(Refusal) -> Response {
        if Self.isAction(request.path) {
            try performAction(request)
            return Response(.noContent)
        }
        guard request.method == .get || request.method == .head else {
            throw Refusal(.methodNotAllowed, "This path can only be read, with GET.")
        }
        switch request.path {
        case "/": return pageResponse
        case "/election":
            try access.checkReading(request)
            return Response(.ok, .json, array(cluster.timeline.electionRecords))
        default:
            if let lesson = lesson(at: request.path) { return lesson }
            throw Refusal(.notFound, "There is no such page.")
        }
    }

    // MARK: Actions

    private static func isAction(_ path: String) -> Bool {
        path.hasPrefix("/peers/") || path.hasPrefix("/cluster/")
    }

    private func performAction(_ request: Request) throws(Refusal) {
        guard request.method == .post else {
            throw Refusal(.methodNotAllowed, "An action needs the method POST.")
        }
        try access.checkAction(request)
        let parts = request.path.dropFirst().split(separator: "/", omittingEmptySubsequences: false)
        let operands = parts.dropFirst().map(String.init)
        if parts[0] == "peers" { try changePeer(operands) } else { try startExperiment(operands) }
    }

    private func changePeer(_ operands: [String]) throws(Refusal) {
        guard operands.count == 2,
            let peer = cluster.peers.first(where: { "\($0.id)" == operands[0] })
        else {
            throw Refusal(
                .notFound, "Use /peers/ID/ACTION, with an ID from 1 to \(cluster.peers.count).")
        }
        let fault = Fault(rawValue: operands[1])
        guard fault != nil || operands[1] == "restore" else {
            let names = Fault.allCases.map(\.rawValue).joined(separator: ", ")
            throw Refusal(.notFound, "The actions are \(names) and restore.")
        }
        if fault != nil, peer.fault != nil {
            throw Refusal(.conflict, "Peer \(peer.id) already has a fault. Restore it first.")
        }
        if fault == nil, peer.fault == nil {
            throw Refusal(
                .conflict, "Peer \(peer.id) has no fault, so there is nothing to restore.")
        }
        do {
            try cluster.setFault(fault, of: peer)
        } catch {
            throw Refusal(.serviceUnavailable, "Peer \(peer.id) could not be changed: \(error)")
        }
    }

    private func startExperiment(_ operands: [String]) throws(Refusal) {
        guard operands.count == 1, let experiment = Experiment(rawValue: operands[0]) else {
            let names = Experiment.allCases.map(\.rawValue).joined(separator: ", ")
            throw Refusal(.notFound, "Use /cluster/ACTION, with one of the actions \(names).")
        }
        if let blocker = experiments.blocker(of: experiment) { throw Refusal(.conflict, blocker) }
        do {
            try experiments.start(experiment)
        } catch {
            throw Refusal(.serviceUnavailable, "The action has failed: \(error)")
        }
    }

    // MARK: Pages

    private var pageResponse: Response {
        let settings = JSONWriter.objectLine { json in
            json.writeObject("playground") { json in
                json.write(runID, "run")
                json.write(cluster.peers.map(\.id.number), "peers")
                json.write(PlaygroundCluster.heartbeat, "heartbeatMilliseconds")
                json.write(PlaygroundCluster.electionTimeout, "electionTimeoutMilliseconds")
                json.write(FileUtilities.exists(lessonsDirectory + "/index.html"), "hasLessons")
            }
        }
        let page = ClusterVisualizationPage(
            settings, addingStyle: unsafe String(cString: playground_style()),
            script: unsafe String(cString: playground_script()))
        return Response(
            .ok, .html, page.html,
            contentSecurityPolicy: page.contentSecurityPolicy + "; frame-ancestors 'none'")
    }

    /// Returns the lesson at a path such as `/lessons/lease.html`, or `nil` if there is none.
    private func lesson(at path: String) -> Response? {
        let parts = path.split(separator: "/")
        // The name has no slash, so it cannot lead out of the directory.
        guard parts.count == 2, parts[0] == "lessons", parts[1].hasSuffix(".html"),
            let html = try? FileUtilities.read("\(lessonsDirectory)/\(parts[1])", atMost: 1 << 24)
        else { return nil }
        // Each lesson has a policy of its own in its HTML.
        return Response(.ok, .html, html, contentSecurityPolicy: "frame-ancestors 'none'")
    }

    private func array(_ records: [String]) -> String { "[" + records.joined(separator: ",") + "]" }
}
