import RaftCommandLine
import RaftPOSIX
import RaftDaemon
import RaftResources
import RaftStorage

/// Checks whether the peer could also start under `raftd@.service`.
///
/// That unit runs as the user `raft`, so it can hit problems that a check as root would miss.
extension Preflight {
    mutating func checkDaemonUnit() {
        if !runOptions.isBeforeSetup {
            checkDaemonUserAccess("read", "-r", runOptions.configurationPath)
            if let path = runOptions.daemonOptions.keyFile {
                checkDaemonUserAccess("read", "-r", path)
            }
        }
        if let name = runOptions.daemonOptions.guardOptions.command.first.flatMap(locateProgram),
            let path = LaunchConfiguration.path(ofProgram: name)
        {
            checkDaemonUserAccess("run", "-x", path)
        }
        checkForOtherDataDirectories()
        if let installed = runOptions.installedService,
            case .success(let service) = installed.options,
            let warning = installed.unit.stopTimeoutWarning(grace: service.grace)
        {
            report.add(.doubtful, warning)
        }
        if !ThisProcess.mayStartUnkillableChildren,
            runScript(Self.lacksKillCapabilityScript, runOptions.configurationPath)
        {
            report.add(.doubtful, "the unit \(RunOptions.missingKillCapabilityWarning)")
        }
    }

    /// A shell script that succeeds if the systemd unit of `raftd` has `CAP_SETUID` but lacks
    /// `CAP_KILL`.
    ///
    /// Such a unit could start processes as another user, but could not kill them. If the unit runs
    /// as root, the script checks its capability bounding set. For any other user, a capability
    /// must also be in the ambient set.
    private static let lacksKillCapabilityScript = #"""
        show() { systemctl show --value --property="$1" "$unit"; }
        has() { show CapabilityBoundingSet | grep -qw "$1" && show "$set" | grep -qw "$1"; }
        unit=raftd@$(basename "$1" .json)
        case $(show User) in '' | root | 0) set=CapabilityBoundingSet ;; *) set=AmbientCapabilities ;; esac
        has cap_setuid && ! has cap_kill
        """#

    /// A shell script that tests whether the user of the `raftd` unit can access a file.
    ///
    /// If that user does not exist yet, the script tests access as a member of the file's group.
    private static let accessTestScript = #"""
        command -v setpriv || exit 0
        case $(realpath "$1") in /tmp/* | /var/tmp/*) exit 1 ;; esac
        unit=raftd@$(basename "$2" .json)
        show() { systemctl show --value --property="$1" "$unit"; }
        user=$(show User)
        # A command that replaces a unit does not keep its root.
        case $3$(show ExecStart | sed 's/ -- .*//') in -x*' --unit '*) user= ;; esac
        user=${user:-raft}
        if id "$user"; then
            groups=$(id -G "$user")
            for name in $(show SupplementaryGroups); do
                groups="$groups $(getent group "$name" | cut -d: -f3)"
            done
            who="--reuid=$user --regid=$(id -g "$user") --groups=$(echo $groups | tr ' ' ,)"
        else
            who="--reuid=65534 --regid=$(stat -L -c %g "$1") --clear-groups"
        fi
        setpriv $who test "$3" "$1"
        """#

    private mutating func checkDaemonUserAccess(_ verb: String, _ test: String, _ path: String) {
        guard FileUtilities.exists(path),
            !runScript(Self.accessTestScript, path, runOptions.configurationPath, test)
        else { return }
        report.add(
            runOptions.isBeforeSetup ? .bad : .doubtful,
            "\(path.printable): the unit cannot \(verb) it. It runs as user raft, unless a drop-in "
                + "names another one, and has its own /tmp")
    }

    /// Warns if this peer has a second data directory, as happens when its systemd unit is renamed.
    ///
    /// A peer that starts with a different directory has forgotten its votes.
    ///
    /// Two directories cause no warning: the one that is being checked, and the one of the `raftd@`
    /// unit for this cluster file. Symbolic links are skipped too. With `DynamicUser=`, systemd
    /// puts the directory in `/var/lib/private` and links to it from `/var/lib`.
    private mutating func checkForOtherDataDirectories() {
        let files = ["/var/lib/raft", "/var/lib/private/raft"].flatMap {
            FileUtilities.paths(matching: "\($0)/*/identity")
        }
        for path in files.map({ String($0.dropLast("/identity".count)) }) {
            guard
                runScript(
                    Self.isOtherDirectoryScript, path, runOptions.daemonOptions.directory,
                    runOptions.configurationPath),
                (try? Storage.directoryStatus(path, of: owner, in: LocalFileSystem())) != nil
            else { continue }
            report.add(
                .doubtful,
                "\(path.printable) is a data directory of \(owner) as well; a peer that starts with "
                    + "another directory than before has forgotten its votes")
        }
    }

    private static let isOtherDirectoryScript = #"""
        unit=/var/lib/raft/$(basename "$3" .json)
        ! [ -L "$1" ] && ! [ "$1" -ef "$2" ] && ! [ "$1" -ef "$unit" ]
        """#
}
