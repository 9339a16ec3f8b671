internal import RaftGuard
internal import RaftText

/// The name of a systemd service, including the suffix `.service`.
package struct UnitName: Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// The name without `.service`.
    package var stem: String { String(description.dropLast(".service".count)) }

    private static let otherUnitTypes = [
        "socket", "timer", "target", "mount", "automount", "swap", "path", "slice", "scope",
        "device",
    ]

    /// Parses a name such as `nginx` or `nginx.service`.
    ///
    /// The result is `nil` for an invalid name, a template, or a unit that is not a service.
    package init?(_ text: String) {
        description = text.hasSuffix(".service") ? text : text + ".service"
        guard description.utf8.count <= 255, !stem.isEmpty, stem.first != "@", stem.last != "@",
            description.utf8.allSatisfy({ $0.isPlain || ":\\@".utf8.contains($0) }),
            !Self.otherUnitTypes.contains(where: { text.hasSuffix(".\($0)") })
        else { return nil }
    }
}

/// The files and the systemd drop-in that keep a unit from starting on a machine that does not hold
/// the lease.
///
/// The drop-in makes every start of the unit depend on a gate file in `/run/raft`. The guard opens
/// the gate by creating that file before it starts the unit, and shuts the gate by removing the
/// file before it stops the unit.
///
/// Suppose that peer 1 leads and runs `nginx`, and a package upgrade on peer 2 runs `systemctl
/// restart nginx`. Without the gate, `nginx` would now run on both machines. With the gate, systemd
/// on peer 2 finds no `/run/raft/web/nginx.service.gate` (for a cluster named `web`), so the
/// command succeeds but starts nothing. When peer 2 later gets the lease, its guard creates the
/// file, and `nginx` can start.
///
/// This type only computes paths and texts. `raftctl` installs the drop-in, and ``UnitDriver``
/// creates and removes the files.
package struct UnitGate: Hashable, Sendable {
    package let unit: UnitName
    private let cluster: String

    package init(_ unit: UnitName, cluster: String) {
        self.unit = unit
        self.cluster = cluster.escapedForPath
    }

    /// The runtime directory of `raftd@CLUSTER`, which systemd removes when that unit ends.
    var directory: String { "/run/raft/\(cluster)" }

    /// The path of the gate file, which exists only while the unit is allowed to start.
    var path: String { "\(directory)/\(unit.description.escapedForPath).gate" }

    /// The path of the file with the unit's `RAFT_` environment variables.
    ///
    /// The file is written just before the unit starts, and removed when the unit has ended.
    var environmentPath: String { "\(directory)/\(unit.description.escapedForPath).env" }

    /// Returns the path of one of the unit's marker files.
    func path(of marker: UnitMarker) -> String {
        let name = unit.description.escapedForPath
        return switch marker {
        // Installed drop-ins look for this name, and an upgrade does not rewrite them.
        case .spared: "\(directory)/\(name).exited"
        case .outsideWork: "\(directory)/\(name).outside"
        case .unconfined: "\(directory)/\(name).unconfined"
        case .daemon: Self.persistentPath(of: unit, suffix: "daemon")
        }
    }

    /// Returns a path outside of `directory`, which systemd removes when `raftd` crashes.
    static func persistentPath(of unit: UnitName, suffix: String) -> String {
        "/run/raft/.\(unit.description.escapedForPath).\(suffix)"
    }

    /// The shell script that tests for the gate file in the drop-in's second `ExecCondition=`.
    ///
    /// If the file is missing, the script exits with 254. The usual status 1 is not enough, because
    /// some units list it in `SuccessExitStatus=` and would start anyway.
    var conditionScript: String { "test -e \(path) || exit 254" }

    package var dropInPath: String { "/etc/systemd/system/\(unit).d/raft-\(cluster).conf" }

    /// The programs that the gate's `ExecCondition=` commands run.
    static let programs = ["/usr/bin/test", "/bin/sh"]

    /// The name of the `raftd` unit that opens this gate.
    ///
    /// The value is `nil` if the cluster's name does not fit into a valid unit name.
    var peerUnit: UnitName? { UnitName("raftd@\(cluster)") }

    /// Returns the text of the systemd drop-in that makes the unit's start depend on the gate file.
    ///
    /// ``GatedUnit`` decides whether its commands have to run as root. The drop-in tests for the
    /// file three times:
    ///
    /// - `ConditionPathExists=` keeps a follower from running the unit's `ExecStopPost=`. It is not
    ///   enough on its own, because systemd skips it at a restart.
    /// - The first `ExecCondition=` runs `test`. `raftd` recognizes the gate by this command, and
    ///   a gate that was installed long ago has no other.
    /// - The second `ExecCondition=` also works for a unit that treats exit status 1 as a success.
    func dropInText(asRoot: Bool) -> String {
        let prefix = asRoot ? "+" : ""
        return """
            [Unit]
            ConditionPathExists=\(path)
            [Service]
            ExecCondition=\(prefix)/usr/bin/test -e \(path)
            ExecCondition=\(prefix)/bin/sh -c '\(conditionScript)'
            EnvironmentFile=-\(environmentPath)

            """
    }

    /// Returns whether a command line is one of the `ExecCondition=` commands of this gate.
    func isOwnExecCondition(_ arguments: [String]) -> Bool {
        arguments.dropFirst() == ["-e", path] || arguments.last == conditionScript
    }

    /// An `ExecStopPost=` line for `raftd@NAME` that stops the gated unit as a last resort.
    ///
    /// It takes effect if `raftd` and its guard have exited without stopping that unit. The command
    /// runs as root, whichever user `raftd` runs as.
    package var fallbackStopLine: String {
        let name = unit.description.split(separator: "\\", omittingEmptySubsequences: false)
            .joined(separator: "\\\\")
        let script =
            #"[ -e \#(environmentPath) ] || exit 0; rm -f \#(path); "#
            + #"systemctl stop --no-block -- "$$0"; "#
            + #"[ -e \#(path(of: .spared)) ] || systemctl kill --signal=KILL -- "$$0""#
        return "ExecStopPost=-+/bin/sh -c '\(script)' \(name)"
    }
}

extension UInt8 {
    /// Whether the byte has no special meaning to systemd, to a shell or in a path.
    fileprivate var isPlain: Bool { isLetterOrDigit || "-_.".utf8.contains(self) }
}

extension String {
    /// The string escaped for use as a path component, with each special byte replaced by `+` and
    /// two hexadecimal digits.
    fileprivate var escapedForPath: String {
        let areDots = allSatisfy { $0 == "." }
        return utf8.map { byte in
            let isKept = byte.isPlain && !areDots
            return isKept ? String(Unicode.Scalar(byte)) : "+\(Hexadecimal.text(of: byte))"
        }.joined()
    }
}
