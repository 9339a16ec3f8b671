extension Finding {
    /// A rule by which other findings explain a finding, which then does not have to be shown.
    ///
    /// The operator is shown only the causes, but hiding a consequence never improves a command's
    /// exit status. See `rootCauses` for an example.
    struct Cause: Sendable {
        let codes: [Code]
        let applies: @Sendable (_ cause: Finding, _ consequence: Finding) -> Bool

        /// Causes that count whichever peers they are about.
        ///
        /// For example, any unreachable peer explains why the cluster has no peer to spare.
        static func anywhere(_ codes: [Code]) -> Self { Self(codes: codes) { _, _ in true } }

        static func anywhere(_ codes: Code...) -> Self { anywhere(codes) }

        /// Causes that count only if they name every peer that the consequence names.
        ///
        /// For example, a pause of peer 1 explains why the service is not running on peer 1.
        static func onSamePeers(_ codes: [Code]) -> Self {
            Self(codes: codes) { $1.peers.allSatisfy($0.peers.contains) }
        }

        static func onSamePeers(_ codes: Code...) -> Self { onSamePeers(codes) }
    }

    fileprivate func explains(_ other: Finding) -> Bool {
        other.code.causes().contains { $0.codes.contains(code) && $0.applies(self, other) }
    }
}

extension [Finding] {
    /// The findings sorted by descending severity, and then in the order of their codes.
    var worstFirst: [Finding] {
        func indexOfCode(_ finding: Finding) -> Int {
            Finding.Code.allCases.firstIndex(of: finding.code) ?? 0
        }
        return sorted { ($1.severity, indexOfCode($0)) < ($0.severity, indexOfCode($1)) }
    }

    /// The findings that no other finding explains, with the worst first.
    ///
    /// One failure usually triggers several findings, and the operator should read only about the
    /// cause. Each cause takes over the severity of the worst consequence that it hides. It also
    /// holds up a rolling restart if any of its consequences does.
    ///
    /// Suppose that peer 1 leads a cluster of three, that the operator has paused it with `raftctl
    /// pause`, and that the service has stopped. There are two findings about peer 1: `paused`,
    /// which is a warning, and `serviceNotRunning`, which is an outage.
    ///
    /// - If both were shown, the outage would come first, and would send the operator to the log.
    ///   The useful advice is to run `raftctl resume`.
    /// - If `paused` simply hid the outage, a service that is down would appear as a mere warning.
    /// - So the result is the single finding `paused`, raised to an outage.
    ///
    /// If the `paused` finding were about peer 2 instead, a former leader that has not yet heard of
    /// peer 1, both findings would remain. A pause of peer 2 does not explain why the service is
    /// down on peer 1.
    var rootCauses: [Finding] {
        func indexOfRootCause(of index: Int) -> Int {
            firstIndex { $0.explains(self[index]) }.map(indexOfRootCause) ?? index
        }
        let roots = indices.map(indexOfRootCause)
        var all = self
        for (finding, root) in zip(self, roots) {
            all[root].severity = Swift.max(all[root].severity, finding.severity)
            if finding.holdsRollout { all[root].holdsRollout = true }
        }
        return indices.filter { roots[$0] == $0 }.map { all[$0] }.worstFirst
    }
}
