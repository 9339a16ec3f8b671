/// The name of a systemd service, with its suffix.
package struct UnitName: Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// The name without `.service`.
    package var stem: String { String(description.dropLast(".service".count)) }

    private static let otherKinds = [
        "socket", "timer", "target", "mount", "automount", "swap", "path", "slice", "scope",
        "device",
    ]

    /// Parses `nginx` or `nginx.service`; `nil` for a template, and for another kind of unit.
    package init?(_ text: String) {
        description = text.hasSuffix(".service") ? text : text + ".service"
        guard description.utf8.count <= 255, !stem.isEmpty, stem.first != "@", stem.last != "@",
            description.utf8.allSatisfy({ $0.isPlain || ":\\@".utf8.contains($0) }),
            !Self.otherKinds.contains(where: { text.hasSuffix(".\($0)") })
        else { return nil }
    }
}

/// Keeps a unit from starting on a machine without the lease.
///
/// A drop-in makes each start of the unit depend on a file, which the guard creates and removes.
package struct UnitGate: Hashable, Sendable {
    package let unit: UnitName
    private let cluster: String

    package init(_ unit: UnitName, cluster: String) {
        self.unit = unit
        self.cluster = cluster.plain
    }

    /// The runtime directory of `raftd@CLUSTER`, which systemd removes when that unit ends.
    var directory: String { "/run/raft/\(cluster)" }

    /// The file that exists while the unit may start.
    var path: String { "\(directory)/\(unit.description.plain).gate" }

    /// The file with the variables of the unit, which exists until the unit has ended.
    var environmentPath: String { "\(directory)/\(unit.description.plain).env" }

    /// The file that exists while the unit is active without a process or runs only Docker's client,
    /// and during the stop after that.
    ///
    /// Only `ExecStop=` can end the work of such a unit, so nothing kills it. The drop-ins of
    /// earlier releases know the file by this name.
    var exitedPath: String { "\(directory)/\(unit.description.plain).exited" }

    /// The second condition exits with 254, because some units count status 1 as a success.
    var script: String { "test -e \(path) || exit 254" }

    package var dropInPath: String { "/etc/systemd/system/\(unit).d/raft-\(cluster).conf" }

    /// The programs of the gate's conditions.
    static let programs = ["/usr/bin/test", "/bin/sh"]

    /// The unit of the peer that opens this gate; `nil` if no unit can have the cluster's name.
    var peerUnit: UnitName? { UnitName("raftd@\(cluster)") }

    /// The text of the drop-in; ``GatedUnit`` decides whether its conditions run as root.
    ///
    /// `ConditionPathExists=` spares a follower the unit's `ExecStopPost=`, but systemd skips it at a
    /// restart. Earlier releases recognize the gate by the arguments of `test`.
    func dropIn(asRoot: Bool) -> String {
        let prefix = asRoot ? "+" : ""
        return """
            [Unit]
            ConditionPathExists=\(path)
            [Service]
            ExecCondition=\(prefix)/usr/bin/test -e \(path)
            ExecCondition=\(prefix)/bin/sh -c '\(script)'
            EnvironmentFile=-\(environmentPath)

            """
    }

    /// Whether a command line is one of this gate's conditions.
    func isOwnCondition(_ arguments: [String]) -> Bool {
        arguments.dropFirst() == ["-e", path] || arguments.last == script
    }

    /// The lines for `[Service]` of `raftd@NAME` that let it end units, and systemd end it if frozen.
    package static let supervision = ["User=root", "WatchdogSec=2500ms", "WatchdogSignal=SIGKILL"]

    /// The line for `raftd@NAME` that ends the unit after `raftd` and its guard, whatever their user.
    package var lastResort: String {
        let name = unit.description.split(separator: "\\", omittingEmptySubsequences: false)
            .joined(separator: "\\\\")
        let script =
            #"[ -e \#(environmentPath) ] || exit 0; rm -f \#(path); "#
            + #"systemctl stop --no-block -- "$$0"; "#
            + #"[ -e \#(exitedPath) ] || systemctl kill --signal=KILL -- "$$0""#
        return "ExecStopPost=-+/bin/sh -c '\(script)' \(name)"
    }
}

extension UInt8 {
    var isLetterOrDigit: Bool {
        let character = Character(Unicode.Scalar(self))
        return character.isASCII && (character.isLetter || character.isNumber)
    }

    /// Whether the byte means nothing special to systemd, to a shell, or in a path.
    fileprivate var isPlain: Bool { isLetterOrDigit || "-_.".utf8.contains(self) }
}

extension String {
    /// The text as a part of a path: each special byte becomes `+` and two digits.
    fileprivate var plain: String {
        let areDots = allSatisfy { $0 == "." }
        return utf8.map { byte in
            byte.isPlain && !areDots ? String(Unicode.Scalar(byte)) : "+\(byte.hexadecimal)"
        }.joined()
    }
}
