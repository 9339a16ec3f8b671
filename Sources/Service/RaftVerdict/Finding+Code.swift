internal import RaftClient
internal import RaftWire

extension Finding {
    /// A kind of finding, with everything that is known about it in advance.
    ///
    /// To add one, declare it in the file for its subject in the folder `Findings`, and list it in
    /// ``allCases``. In the declarations, the client is the program that has collected the peers'
    /// reports, which is usually `raftctl`.
    package final class Code: Sendable {
        /// The stable name that scripts can rely on.
        package let rawValue: String

        /// The severity with which a finding starts.
        package let severity: Severity

        /// Whether a rolling restart must wait until the finding has gone.
        package let holdsRollout: Bool

        package let label: Label?

        /// The rules by which other findings explain this one.
        ///
        /// They are evaluated late, so that a cycle fails a test instead of hanging the program.
        let causes: @Sendable () -> [Cause]

        /// How a single peer's report shows the finding.
        ///
        /// It is `nil` if that takes several reports. The folder `Detection` has those rules.
        let detection: Detection?
        let sentence: @Sendable (Wording) -> Sentence

        /// Declares a kind of finding.
        ///
        /// By default, faults and outages hold up a rolling restart. A fault should not if a restart
        /// cannot make it worse, or is the way to fix it.
        init(
            _ rawValue: String, _ severity: Severity, holdsRollout: Bool? = nil,
            causes: @autoclosure @escaping @Sendable () -> [Cause] = [], label: Label? = nil,
            detection: Detection? = nil,
            sentence: @escaping @Sendable (Wording) -> Sentence
        ) {
            self.rawValue = rawValue
            self.severity = severity
            self.holdsRollout = holdsRollout ?? (severity >= .fault)
            self.causes = causes
            self.label = label
            self.detection = detection
            self.sentence = sentence
        }
    }

    /// One or two words for a finding in its peer's row of a table.
    package enum Label: Sendable {
        /// A problem with the peer itself, such as a full disk.
        case condition(String)
        /// A way in which the service fails on the peer.
        case failure(String)
    }

    /// A rule that examines each peer's report on its own.
    struct Detection: Sendable {
        /// Returns the finding's detail, or `nil` if the peer does not have the finding.
        let detail: @Sendable (StateReport) -> String?

        /// Gives one finding about all peers that satisfy a condition.
        static func peers(where isFound: @escaping @Sendable (StateReport) -> Bool) -> Self {
            Self { isFound($0) ? "" : nil }
        }

        static func peers(with warning: UnitWarning) -> Self {
            peers { $0.command?.unitWarnings.contains(warning) == true }
        }

        /// Gives one finding for each group of peers with the same detail.
        static func peers(groupedBy detail: @escaping @Sendable (StateReport) -> String?) -> Self {
            Self(detail: detail)
        }
    }
}

extension Finding.Code: Hashable, CustomStringConvertible {
    package var description: String { rawValue }

    package static func == (left: Finding.Code, right: Finding.Code) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }
}

extension ClusterView {
    /// The findings whose declarations say how to detect them.
    var declaredFindings: [Finding] {
        Finding.Code.allCases.flatMap { code in
            code.detection.map { makeFindings(code, groupedBy: $0.detail) } ?? []
        }
    }
}
