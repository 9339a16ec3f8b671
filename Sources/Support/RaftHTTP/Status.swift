/// The HTTP status codes that this server uses (RFC 9110, §15).
///
/// The type is an `Error`, so that a parser can throw the status with which a request is rejected.
package enum Status: Int, Error {
    case ok = 200
    case noContent = 204
    case notModified = 304
    case badRequest = 400
    case forbidden = 403
    case notFound = 404
    case methodNotAllowed = 405
    case requestTimeout = 408
    /// The request relies on outdated information, such as an earlier Raft term.
    case conflict = 409
    case preconditionFailed = 412
    case contentTooLarge = 413
    case uriTooLong = 414
    /// The request body is compressed, which the server does not support.
    case unsupportedMediaType = 415
    /// The request reached this server, but under a host name that the server does not accept as
    /// its own.
    case misdirectedRequest = 421
    /// The request's headers are too long or too many.
    case headerFieldsTooLarge = 431
    /// The server does not know the request's method or transfer coding.
    case notImplemented = 501
    /// The server is busy, or the result of a health check is negative.
    case serviceUnavailable = 503
    /// The server did not learn the outcome of the request in time.
    case gatewayTimeout = 504
    case versionNotSupported = 505
    case insufficientStorage = 507

    /// Whether a response with this status may have a body.
    var hasContent: Bool { self != .noContent && self != .notModified }

    /// The reason phrase, which follows the status code in a response.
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
        case .unsupportedMediaType: "Unsupported Media Type"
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
