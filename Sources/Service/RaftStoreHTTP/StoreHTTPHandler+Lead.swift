internal import RaftHTTP
package import Raft
internal import RaftServer
package import RaftService
internal import RaftStore

// `POST /lead`, with which the service waits until it may act as the leader and learns its term.
extension StoreHTTPHandler {
    static let leadPath = "/lead"

    /// Whether `ServiceServer` has yet to be told that the standby has sent or withdrawn a `POST
    /// /lead` request.
    var hasLeadStateChanged: Bool {
        term == nil && hasReportedLeadRequest != requests.values.contains(where: \.isLead)
    }

    /// Validates a `POST /lead` request, and keeps it waiting for
    /// ``respondToLeadRequests(with:at:)``.
    mutating func acceptRequestToLead(
        _ request: Request, onConnection number: Int, isFromCommand: Bool
    ) throws(StoreProblem) {
        guard request.method == .post else {
            throw .methodNotAllowed(request, "/lead takes POST")
        }
        _ = try QueryString(request.query, knowing: [])
        // Only the service may lead, because the guard process cannot stop any other process before
        // the lease ends.
        guard isFromCommand else {
            throw StoreProblem(
                .forbidden, "only the guarded command and what it started may ask to lead")
        }
        if server.protectedConnection.flatMap({ requests[$0] })?.isLead != true {
            server.protectedConnection = number
        }
        requests[number] = .lead
        hasNewLeadRequest = true
    }

    /// Returns the inputs that tell `ServiceServer` about new or withdrawn requests to lead.
    mutating func takeLeadRequestUpdates() -> [ServiceInput] {
        guard hasLeadStateChanged else { return hasNewLeadRequest ? [.peer(.tick)] : [] }
        hasReportedLeadRequest.toggle()
        return [.asksToLead(hasReportedLeadRequest, run: run)]
    }

    /// Responds to the waiting `POST /lead` requests, unless `permission` is `notYet`.
    ///
    /// A standby (a service without a lease) has no term yet. Once it is allowed to lead, all its
    /// requests are restricted to the granted term.
    package mutating func respondToLeadRequests(with permission: PermissionToLead, at now: Instant)
    {
        hasNewLeadRequest = false
        let response: Response
        switch permission {
        case .notYet: return
        case .granted(let granted) where term == nil || term == granted:
            guard requests.values.contains(where: \.isLead) else { return }
            if term == nil { bindStandbySocket(to: granted, at: now) }
            response = Response(.ok, .json, "{\"term\":\(granted)}\n")
        case .granted, .fenced: response = Response(.askedToEnd)
        }
        for case (let number, .lead) in requests.sortedByConnection {
            queueResponse(response, to: number, at: now)
        }
    }

    /// Restricts a standby's socket to the term in which the standby may now lead.
    ///
    /// Until now, its reads could return stale data. Any reads that are still waiting are queued
    /// again, so that the leader confirms them first.
    private mutating func bindStandbySocket(to term: Term, at now: Instant) {
        self.term = term
        for (number, request) in requests {
            switch request {
            case .read(let read, _, let until):
                requests[number] = .read(read, ticket: nil, until: until)
            case .watch(var read, let until):
                read.wait = max(.zero, until - now)
                requests[number] = .read(read, ticket: nil, until: now + Self.leaderTimeout)
            case .change, .retry, .listing, .lead: break
            }
        }
    }
}

extension StoreProblem {
    /// The error for a request to lead from a service that is being stopped.
    static let askedToEnd = StoreProblem(.fenced, "this run of the command was asked to end")
}
