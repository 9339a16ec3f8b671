/// The statuses that this server answers with (RFC 9110, §15).
///
/// The parsers throw the status with which a request is rejected.
package enum Status: Int, Error {
    case ok = 200
    case noContent = 204
    case notModified = 304
    case badRequest = 400
    case forbidden = 403
    case notFound = 404
    case methodNotAllowed = 405
    case requestTimeout = 408
    /// The state that the request was made for is over.
    case conflict = 409
    case preconditionFailed = 412
    case contentTooLarge = 413
    case uriTooLong = 414
    /// The content is compressed.
    case unsupportedMediaType = 415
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
    case versionNotSupported = 505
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
