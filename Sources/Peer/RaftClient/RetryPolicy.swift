/// Determines how soon a client resends an unanswered request, and whether it keeps polling after a
/// reply.
package struct RetryPolicy: Hashable, Sendable {
    /// The times to wait for a reply before resending a request, which UDP may have lost.
    ///
    /// The first element applies to the first attempt, the second to the second, and so on. The
    /// last element applies to all further attempts.
    package let retries: [Duration]

    /// How long to wait after a reply before asking again.
    ///
    /// If it is `nil`, each peer is asked for only one reply.
    package let pollInterval: Duration?

    /// Whether a long request that gets no reply is retried as a short one.
    var shortensRetries = true

    /// Creates a policy with the given retry delays and polling interval.
    ///
    /// - Precondition: `retries` is not empty.
    package init(retries: [Duration], pollInterval: Duration?) {
        precondition(!retries.isEmpty, "a request that is lost must be sent again")
        self.retries = retries
        self.pollInterval = pollInterval
    }

    /// The policy for getting a single reply from each peer.
    package static let once = RetryPolicy(
        retries: [.milliseconds(50), .milliseconds(100), .milliseconds(200)], pollInterval: nil)

    /// The policy that polls every 10 ms, to notice a change as soon as it happens.
    package static let fastPolling = RetryPolicy(
        retries: [.milliseconds(25)] + once.retries, pollInterval: .milliseconds(10))

    /// The policy that polls every 100 ms, which is cheap enough to run for hours.
    package static let slowPolling = RetryPolicy(
        retries: once.retries, pollInterval: .milliseconds(100))

    /// The longest time that this policy waits between two requests to a peer.
    package var longestDelay: Duration { (retries + [pollInterval ?? .zero]).max() ?? .zero }

    /// Returns how long to wait for a reply to the given attempt, where the first attempt is 0.
    package func retryDelay(after attempt: Int) -> Duration {
        retries[min(attempt, retries.count - 1)]
    }
}
