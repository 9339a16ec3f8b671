/// The limits that a server sets for its clients, each with its reason.
package struct Limits: Sendable {
    /// The longest head, in bytes; one line may be as long.
    ///
    /// Browsers send the cookies of other services on the same host, of up to 4,096 bytes each
    /// (RFC 6265, §6.1), and servers should support request lines of 8,000 bytes (RFC 9112, §3).
    package var headBytes = 16_384

    /// The most fields of a head.
    package var fields = 64

    /// The longest content of a request, in bytes; if it is 0, methods that change something are
    /// rejected.
    package var contentBytes = 0

    /// The most bytes of requests that all connections hold together; a client that exceeds this
    /// has to try again.
    package var receivedBytes = 1 << 24

    /// Makes the response to an invalid or incomplete request, whose method may not be known.
    package var refusal: @Sendable (Status, Request.Method?) -> Response = { status, _ in
        Response(status)
    }

    /// The methods that are answered.
    var methods: [Request.Method] {
        contentBytes > 0 ? Request.Method.allCases : [.get, .head, .options]
    }

    /// The methods that a path allows, for `Allow`; `nil` for all that are answered.
    package var methodsOfPath: @Sendable (String) -> [Request.Method]? = { _ in nil }

    /// The most connections at once; a new one replaces another.
    ///
    /// Many systems let a process have 1,024 open files.
    package var connections = 512

    /// The most event streams at once; a new one replaces another.
    package var streams = 128

    /// How long a request may take from its first byte to its last.
    ///
    /// A client that is slow on purpose holds its place for no longer than this.
    package var requestTime = Duration.seconds(5)

    /// How long a connection may wait for its next request.
    package var idleTime = Duration.seconds(30)

    /// How long a client may take no bytes at all.
    package var sendingTime = Duration.seconds(10)

    /// How long a response may take from its first byte to its last.
    ///
    /// Otherwise a client that takes a byte now and then would hold its place forever. The page,
    /// the longest response, takes this long at 2.5 kB/s.
    package var responseTime = Duration.seconds(60)

    /// How long to read from a client after its last response, until it closes its side too.
    ///
    /// If a socket is closed before everything is read, the system resets the connection, and the
    /// client may lose the response (RFC 9112, §9.6).
    package var endingTime = Duration.seconds(1)

    /// The most bytes to read during that time.
    package var endingBytes = 1 << 18

    /// The most bytes that may wait for a client of events; a slower client is disconnected, and
    /// connects again by itself.
    package var streamBytes = 1 << 18

    /// How often an event stream gets a comment, so that neither the client nor a proxy takes the
    /// connection for dead.
    package var commentTime = Duration.seconds(10)

    package init() {}
}
