import CRaftPlayground
import Raft
import RaftAuthentication
import RaftHTTP
import RaftHTTPSockets
import RaftJSON
import RaftPOSIX
import RaftPage

/// The playground's HTTP server, which listens on 127.0.0.1 only.
///
/// | request | result |
/// | --- | --- |
/// | `GET /` | the page |
/// | `GET /events` | the recent records of the ``Timeline``, and then each new one |
/// | `GET /election` | the records of the latest election |
/// | `GET /lessons/NAME.html` | a lesson, if `raftsim --stories` has written it |
/// | `POST /peers/2/kill` | causes a ``Fault``; `restore` in place of its name undoes it |
///
/// Any website that the viewer has open can send requests to 127.0.0.1, and so can any user of the
/// machine. An action therefore needs both the playground's own `Origin` and the random token, which
/// only the printed address contains.
final class PlaygroundWebsite {
    private let cluster: PlaygroundCluster
    private let lessonsDirectory: String
    private let token = randomHexadecimal(digits: 32)
    private let listener: TCPListener
    private var sockets: HTTPSockets
    private var server: HTTPServer

    init(for cluster: PlaygroundCluster, lessons: String) throws(SystemError) {
        let listener = try TCPListener(boundTo: .anyLoopbackPort)
        sockets = try HTTPSockets(
            listener: listener.descriptor, bytesPerRead: 4_096, acceptsPerIteration: 64)
        var limits = RaftHTTP.Limits()
        // No action has a body, but a limit of 0 would forbid POST.
        limits.contentBytes = 1_024
        limits.maximumStreams = 16
        // A new stream begins with all recent records, which must fit.
        limits.streamBacklogBytes = 1 << 22
        limits.allowedMethodsForPath = { $0.hasPrefix("/peers/") ? [.post] : [.get, .head] }
        server = HTTPServer(limits)
        self.listener = listener
        self.cluster = cluster
        lessonsDirectory = lessons
    }

    private var origin: String { "http://\(listener.localAddress)" }

    /// The address for the viewer to open.
    ///
    /// The token comes after the `#`, so the browser sends it only when the page asks it to.
    var address: String { "\(origin)/#\(token)" }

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
        guard request.path == "/events", request.method == .get, hasOwnHost(request) else {
            return server.respond(response(to: request), to: number, at: now)
        }
        guard server.beginStream(to: number, at: now) else { return }
        let records = array(cluster.timeline.recentRecords)
        server.publish(.event("records", data: records), to: number, at: now)
    }

    /// Returns whether a request names this server by its address.
    ///
    /// Under any other name, the request may come from a website that has pointed its own domain
    /// at 127.0.0.1 (DNS rebinding).
    private func hasOwnHost(_ request: Request) -> Bool {
        request.host == listener.localAddress.hostText
    }

    private func response(to request: Request) -> Response {
        guard hasOwnHost(request) else {
            return refusal(.misdirectedRequest, "Open the playground at \(origin)/ instead.")
        }
        if request.path.hasPrefix("/peers/") { return performAction(request) }
        guard request.method == .get || request.method == .head else {
            return refusal(.methodNotAllowed, "This path can only be read, with GET.")
        }
        switch request.path {
        case "/": return pageResponse
        case "/election": return Response(.ok, .json, array(cluster.timeline.electionRecords))
        default:
            return lesson(at: request.path) ?? refusal(.notFound, "There is no such page.")
        }
    }

    // MARK: Actions

    private func performAction(_ request: Request) -> Response {
        guard request.method == .post else {
            return refusal(.methodNotAllowed, "An action needs the method POST.")
        }
        guard request.origin == origin else {
            return refusal(.forbidden, "Only the playground's own page at \(origin) may do this.")
        }
        // Digests are compared in constant time, so the duration reveals nothing about the token.
        let given = SHA256.digest(of: Array((request.authorization ?? "").utf8))
        guard given == SHA256.digest(of: Array("Bearer \(token)".utf8)) else {
            return refusal(
                .forbidden,
                "The token is missing or wrong. Open the whole address that ./run-cluster.sh play "
                    + "has printed, including the part after the #.")
        }
        let parts = request.path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 4,
            let peer = cluster.peers.first(where: { "\($0.id.number)" == parts[2] })
        else {
            return refusal(
                .notFound, "Use /peers/ID/ACTION, with an ID from 1 to \(cluster.peers.count).")
        }
        let fault = Fault(rawValue: String(parts[3]))
        guard fault != nil || parts[3] == "restore" else {
            let names = Fault.allCases.map(\.rawValue).joined(separator: ", ")
            return refusal(.notFound, "The actions are \(names) and restore.")
        }
        return setFault(fault, of: peer)
    }

    private func setFault(_ fault: Fault?, of peer: PlaygroundPeer) -> Response {
        let name = "Peer \(peer.id.number)"
        if fault != nil, peer.fault != nil {
            return refusal(.conflict, "\(name) already has a fault. Restore it first.")
        }
        if fault == nil, peer.fault == nil {
            return refusal(.conflict, "\(name) has no fault, so there is nothing to restore.")
        }
        do {
            try cluster.setFault(fault, of: peer)
            return Response(.noContent)
        } catch {
            return refusal(.serviceUnavailable, "\(name) could not be changed: \(error)")
        }
    }

    // MARK: Pages

    private var pageResponse: Response {
        let settings = JSONWriter.objectLine { json in
            json.writeObject("playground") { json in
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

    private func refusal(_ status: Status, _ reason: String) -> Response {
        Response(status, .text, reason + "\n")
    }

    private func array(_ records: [String]) -> String { "[" + records.joined(separator: ",") + "]" }
}
