/// The statuses that this server answers with (RFC 9110, §15).
///
/// The parsers throw the status with which a request is rejected.
package enum Status: Int, Error {
    case ok = 200
    /// The request is done, and the response has no content.
    case noContent = 204
    /// The client already has the latest version.
    case notModified = 304
    /// The request is not valid.
    case badRequest = 400
    /// The client may not do this.
    case forbidden = 403
    /// There is nothing at that path.
    case notFound = 404
    /// The path does not support this method.
    case methodNotAllowed = 405
    /// The request did not arrive in time.
    case requestTimeout = 408
    /// The state that the request was made for is over.
    case conflict = 409
    /// A condition is not met.
    case preconditionFailed = 412
    /// The content is too long for the path.
    case contentTooLarge = 413
    /// The request line is too long.
    case uriTooLong = 414
    /// The request is for another server, whose name leads to this address.
    case misdirectedRequest = 421
    /// The head is too long, or has too many fields.
    case headerFieldsTooLarge = 431
    /// The method or the transfer coding is unknown.
    case notImplemented = 501
    /// The answer is no, or the server is busy.
    case serviceUnavailable = 503
    /// The outcome of the request is not known in time.
    case gatewayTimeout = 504
    /// The request is not HTTP/1.
    case versionNotSupported = 505
    /// There is no room for the content.
    case insufficientStorage = 507

    /// Whether a response may have a body.
    var hasContent: Bool { self != .noContent && self != .notModified }

    /// The reason phrase, which follows the number in a response.
    var reason: String {
        switch self {
        case .ok: "OK"
        case .noContent: "No Content"
        case .notModified: "Not Modified"
        case .badRequest: "Bad Request"
        case .forbidden: "Forbidden"
        case .notFound: "Not Found"
        case .methodNotAllowed: "Method Not Allowed"
        case .requestTimeout: "Request Timeout"
        case .conflict: "Conflict"
        case .preconditionFailed: "Precondition Failed"
        case .contentTooLarge: "Content Too Large"
        case .uriTooLong: "URI Too Long"
        case .misdirectedRequest: "Misdirected Request"
        case .headerFieldsTooLarge: "Request Header Fields Too Large"
        case .notImplemented: "Not Implemented"
        case .serviceUnavailable: "Service Unavailable"
        case .gatewayTimeout: "Gateway Timeout"
        case .versionNotSupported: "HTTP Version Not Supported"
        case .insufficientStorage: "Insufficient Storage"
        }
    }
}
