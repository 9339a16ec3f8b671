internal import RaftCommandLine
internal import RaftClient
package import RaftWire

extension CommandReport {
    /// The reason why the command does not do its work, or does not end; `nil` if there is none.
    package var trouble: String? {
        switch state {
        case .idle, .starting, .running, .stopping: reason?.printable ?? keepsFailing
        case .backingOff: "\(ends)\(reason.map { ", \($0.printable)" } ?? "")"
        case .cannotStart: "cannot start: \((reason ?? "unknown reason").printable)"
        case .failingCheck: "fails its check" + (reason.map { ": \($0.printable)" } ?? "")
        }
    }

    /// The trouble, as the end of a sentence that begins with the service.
    package var predicate: String? {
        let isBare = [.idle, .starting, .running, .stopping].contains(state) && reason != nil
        return trouble.map { isBare ? "does not run, because \($0)" : $0 }
    }

    /// The words for a command that runs again, but has not yet outlived its last runs.
    package var keepsFailing: String? {
        guard let failures, state == .starting || state == .running else { return nil }
        let how = failedCheck ? " its check" : lastStatus.map { " with status \($0)" } ?? ""
        return "keeps failing\(how), \(failures) times in a row"
    }

    private var ends: String {
        guard !failedCheck else { return "failed its check" }
        guard let lastStatus else { return "exited" }
        return exits > 1
            ? "exited \(exits) times (status \(lastStatus))" : "exited with status \(lastStatus)"
    }
}
