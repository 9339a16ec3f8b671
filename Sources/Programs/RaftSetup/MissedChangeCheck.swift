internal import Raft
internal import RaftAuthentication
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftWire

/// A part of an invitation of which every peer reports a digest.
enum SharedPart: String, CaseIterable {
    case service
    case clusterFile = "cluster file"
    case signingKey = "signing key"

    // The digest of the cluster file omits these two settings, which may differ between peers.
    case bootstrap = "setting bootstrap"
    case unsigned = "setting unsigned"

    /// Returns the digest that a peer would report if it ran with these files.
    func digest(of files: SharedClusterFiles) -> String? {
        let file = try? ClusterConfiguration(json: files.clusterFileText.systemBytes, fileName: "")
        switch self {
        case .service: return labelled(files.service.resolvingUnitAliases.digest)
        case .clusterFile: return digest(of: file?.digest)
        case .bootstrap: return labelled(file.map { "\($0.mayBootstrap)" })
        case .unsigned: return labelled(file.map { "\($0.unsigned == .accepted)" })
        case .signingKey:
            let keys = try? KeyFile.keys(in: files.keyFileText?.systemBytes ?? [], mode: 0o600)
            return labelled(keys.map { "\($0.signingKey.id)" })
        }
    }

    /// Returns the digest of what a peer runs with, or `nil` if the peer reports none.
    func digest(in report: StateReport) -> String? {
        switch self {
        case .service: labelled(report.serviceDigest)
        case .clusterFile: digest(of: report.configuration)
        case .signingKey: labelled(report.key)
        case .bootstrap: labelled(report.knownBootstrapSetting?.description)
        case .unsigned: report.key == nil ? nil : labelled("\(report.acceptsUnsigned)")
        }
    }

    private func digest(of file: ConfigurationDigest?) -> String? {
        labelled(file.map { $0.safety + $0.layout })
    }

    private func labelled(_ digest: String?) -> String? { digest.map { "\(rawValue) \($0)" } }

    /// Returns whether a peer's machine has another version of this part, which awaits a restart.
    fileprivate func awaitsRestart(in report: StateReport) -> Bool {
        switch self {
        case .service: report.isServiceOutdated
        case .clusterFile: report.restartKeyList.contains(where: SetupOutcome.timingKeys.contains)
        case .unsigned: report.restartKeyList.contains("unsigned")
        case .signingKey, .bootstrap: false
        }
    }
}

/// Finds out whether this machine has missed a change, which an `update` here would undo.
///
/// A digest cannot say which of two versions is newer. Each machine therefore remembers the digests
/// that it has had. Suppose that db3 is down while the service changes from A to B. db1 has had A,
/// so it knows that db3 is behind. db3 has never had B, so it knows that db1 is ahead.
struct MissedChangeCheck {
    /// The files that this machine has.
    let files: SharedClusterFiles

    /// The files that the update would write.
    ///
    /// An update that arrives at what the others have undoes nothing.
    let newFiles: SharedClusterFiles

    let installedState: InstalledClusterState
    let ownID: NodeID
    let view: ClusterView

    private var note: SetupProgressNote { installedState.note ?? SetupProgressNote() }

    private var otherMembers: [NodeID] {
        installedState.currentMembers(consulting: view).filter { $0 != ownID }
    }

    /// The first part that this machine has missed a change of, and the members that have it.
    ///
    /// Those must be most of the members that can tell. A single machine that differs from the rest
    /// has only an update of its own, which it has not sent.
    var missedChange: (part: SharedPart, peers: [NodeID])? {
        // Nothing says what this machine had before its files were edited.
        if note.knownDigests.isEmpty, note.digest != files.digest { return nil }
        for part in SharedPart.allCases {
            let reports = otherMembers.compactMap(view.report).filter {
                part.digest(in: $0) != nil
            }
            let ahead = reports.filter {
                isAhead($0, in: part) || haveAllGoneBack(reports, in: part)
            }
            if ahead.count * 2 > reports.count { return (part, ahead.map(\.id)) }
        }
        return nil
    }

    private func isAhead(_ report: StateReport, in part: SharedPart) -> Bool {
        guard report.reloadError == nil, let theirs = part.digest(in: report) else { return false }
        guard part.awaitsRestart(in: report) else {
            return !note.knownDigests.contains(theirs) && !presentDigests(of: part).contains(theirs)
        }
        // The peer runs with this machine's version, and has another one waiting. That can also be
        // a version that this machine has sent and then taken back.
        let hasHadAnother = note.knownDigests.contains {
            $0.hasPrefix(part.rawValue) && $0 != theirs
        }
        return theirs == part.digest(of: files)
            && (note.cameWithInvitation(files) || !hasHadAnother)
    }

    /// Returns whether the others have returned to a version that this machine had earlier.
    ///
    /// If they were only behind, the machine that has invited this one would still have its files.
    /// A new service that this machine has sent is started here last, so the others have had it too.
    private func haveAllGoneBack(_ reports: [StateReport], in part: SharedPart) -> Bool {
        let present = [files, newFiles].map(part.digest)
        let hasFinishedRollout =
            part == .service && note.digest == files.digest
            && view.report(of: ownID).flatMap(part.digest) == part.digest(of: files)
        return (note.cameWithInvitation(files) || hasFinishedRollout)
            && otherMembers.allSatisfy { view.report(of: $0) != nil }
            && reports.allSatisfy {
                $0.reloadError == nil && !part.awaitsRestart(in: $0)
                    && !present.contains(part.digest(in: $0))
            }
    }

    private func presentDigests(of part: SharedPart) -> [String?] {
        [files, newFiles].map(part.digest) + [view.report(of: ownID).flatMap(part.digest)]
    }

    /// Throws if this machine has missed a change.
    func run(naming file: ClusterConfiguration) throws {
        guard let (part, peers) = missedChange else { return }
        func host(_ id: NodeID) -> String { view.address(of: id)?.host ?? "peer \(id)" }
        let ownHost = file.peer(ownID)?.address.host ?? "MACHINE"
        throw CommandError(
            "this machine has missed a change of the \(part.rawValue), which an update here would "
                + "undo. Run update on \(peers.map(host).joinedAsList(with: "or")) instead. If this "
                + "machine has the newer files after all, invite the others from here. Otherwise, "
                + "to bring it up to date, run there: "
                + RolloutCommand.invite(ownHost, to: installedState.paths.name).line)
    }
}
