/// The limits on size and time that an HTTP server imposes on its clients.
package struct Limits: Sendable {
    /// The maximum size in bytes of a request line and its header fields together.
    ///
    /// A single line may take up the whole limit, because lines can be long. A browser also sends
    /// the cookies of other services on the same host, and each cookie can have 4,096 bytes (RFC
    /// 6265, §6.1). A server should also support a request line of 8,000 bytes (RFC 9112, §3).
    package var headBytes = 16_384

    /// The maximum number of header fields in a request.
    package var maximumHeaderFields = 64

    /// The maximum size of a request body in bytes.
    ///
    /// If it is 0, the methods PUT, POST and DELETE are rejected.
    package var contentBytes = 0

    /// The maximum number of request bytes that the server buffers for all connections together.
    ///
    /// Beyond this limit, a large request is rejected with status 503, and the client has to try
    /// again.
    package var receivedBytes = 1 << 24

    /// A closure that creates the error response for an invalid or incomplete request.
    ///
    /// Its second argument is the request's method, or `nil` if the method could not be parsed.
    /// Without it, the response is plain text.
    package var makeErrorResponse: (@Sendable (Status, Request.Method?) -> Response)?

    /// The limits on a request's head, in the words of an error message.
    package var headLimitMessage: String {
        let trailers = ", and its trailers at most \(ContentParser.maximumLineBytes) bytes"
        return "a request's head has at most \(headBytes) bytes and \(maximumHeaderFields) fields"
            + (contentBytes > 0 ? trailers : "")
    }

    /// Returns the response to an invalid or incomplete request.
    func errorResponse(_ status: Status, to method: Request.Method?) -> Response {
        if let makeErrorResponse { return makeErrorResponse(status, method) }
        guard status == .headerFieldsTooLarge || status == .uriTooLong else {
            return Response(status)
        }
        return Response(status, .text, "\(status.text): \(headLimitMessage)\n")
    }

    /// The request methods that the server accepts.
    var methods: [Request.Method] {
        contentBytes > 0 ? Request.Method.allCases : [.get, .head, .options]
    }

    /// Returns the methods to list in the `Allow` header for a path.
    ///
    /// A result of `nil` stands for all methods that the server accepts.
    package var allowedMethodsForPath: @Sendable (String) -> [Request.Method]? = { _ in nil }

    /// The maximum number of simultaneous connections, beyond which a new connection evicts an
    /// existing one.
    ///
    /// The default stays well below the 1,024 open files that many systems allow a process.
    package var maximumConnections = 512

    /// The maximum number of simultaneous event streams, beyond which a new stream evicts an
    /// existing one.
    package var maximumStreams = 128

    /// How long a client may take to send a request, from the first byte to the last.
    ///
    /// This keeps a deliberately slow client from occupying a connection.
    package var requestTimeout = Duration.seconds(5)

    /// How long a connection may stay idle while it waits for the next request.
    package var idleTimeout = Duration.seconds(30)

    /// How long a client may leave pending output unread before it is disconnected.
    package var stalledSendTimeout = Duration.seconds(10)

    /// How long a client may take to read a response, from the first byte to the last.
    ///
    /// Without this limit, a client that reads a byte now and then could occupy a connection
    /// forever. The default is enough to load the web page, which is the longest response, at 2.5
    /// kB/s.
    package var responseTimeout = Duration.seconds(60)

    /// How long the server keeps reading after the last response, while it waits for the client to
    /// close its side.
    ///
    /// If a socket is closed with unread input, the kernel resets the connection, and the client
    /// may lose the response (RFC 9112, §9.6).
    package var lingerTimeout = Duration.seconds(1)

    /// The maximum number of bytes that the server reads and discards after the last response on a
    /// connection.
    package var lingerBytes = 1 << 18

    /// The maximum number of unsent bytes on an event stream.
    ///
    /// A client that falls further behind is disconnected, and reconnects by itself.
    package var streamBacklogBytes = 1 << 18

    /// How often a comment is sent on each event stream, so that neither the client nor a proxy
    /// considers the connection dead.
    package var keepAliveInterval = Duration.seconds(10)

    package init() {}
}
