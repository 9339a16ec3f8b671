internal import Raft
internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX

extension Flag {
    fileprivate static let size = Flag("--size", .required("N"), "the number of peers")
    fileprivate static let restartsAll = Flag("--restarts-all", "no peer will keep running")
}

// These commands run in the checkout. `DevelopmentCluster` describes the files in `.run`.
extension Command {
    static let describePeers = Command(forScript: "peers", "describe the peers of a file") {
        try $0.loadScriptFile().linesForScript()
    }

    /// Prints `ID ADDRESS...` for each peer, with its host name resolved.
    static let listAddresses = Command(forScript: "addresses", "print the peers' addresses") {
        let file = try $0.loadScriptFile()
        return try file.configuration.peers.map { peer in
            let addresses = try file.localAddresses(of: peer).map(\.description)
            return "\(peer.id) \(addresses.joined(separator: " "))"
        }
    }

    /// Fails unless the running cluster can change to `cluster.json` without a stop, and otherwise
    /// describes the peers after that change.
    static let planChange = Command(
        forScript: "plan", "check a change of the running cluster", flags: [.size, .restartsAll]
    ) { context in
        let file = try context.loadScriptFile()
        let running = try ClusterConfiguration.load(".run/running.json")
        let size = try context.requestedSize()
        let derived = try file.resized(to: size ?? running.peers.count).withAbsoluteKeyFile()
        let isReadByPeers =
            FileUtilities.realPath(".run/cluster.json")
            == FileUtilities.realPath(context.configurationPath)
        if let reason = derived.reasonAgainstReload(running) {
            guard try file.resized(to: running.peers.count).describesSameCluster(as: running) else {
                throw CommandError(
                    "\(reason). Undo the edit to keep this cluster. To start another one, run "
                        + "\(context.script) stop and then \(context.script)",
                    status: .badConfiguration)
            }
            guard context.arguments.has(.restartsAll) else {
                let ids = running.peers.map(\.id.description).joined(separator: " ")
                throw CommandError(
                    "\(reason). To apply that, run \(context.script) restart \(ids)",
                    status: .badConfiguration)
            }
        } else if size == nil, isReadByPeers, file.size != running.peers.count {
            // A resize needs a leader, so it cannot be the advice for peers that are all dead.
            guard context.arguments.has(.restartsAll) else {
                throw CommandError(
                    "cluster.json now lists \(file.size) peers, and the cluster has "
                        + "\(running.peers.count). To apply that, run \(context.script) resize \(file.size)",
                    status: .badConfiguration)
            }
        }
        return try derived.linesForScript()
    }

    /// Saves a version of `cluster.json` in `.run`, and prints the targets for the links
    /// `running.json` and `cluster.json` there.
    static let applyFile = Command(
        forScript: "apply", "save the file that the peers will read", flags: [.size]
    ) { context in
        let file = try context.loadScriptFile()
        let derived = try file.resized(to: try context.requestedSize() ?? file.size)
        let name = "cluster-\(derived.size).json"
        try derived.withAbsoluteKeyFile().save(as: ".run/\(name)")
        // Let the peers read cluster.json itself, so that the user can edit it and send SIGHUP.
        if derived.size == file.size { return ["\(name) ../cluster.json"] }
        guard derived.relativeKeyFile != nil else { return ["\(name) \(name)"] }
        // Keep the path of the key file relative. Otherwise the path would change in a resize, and
        // the peers would mistake it for a new key file.
        try derived.save(as: ".run/relative-key.json")
        return ["\(name) relative-key.json"]
    }

    /// Prints the directory for the peers' data, which a cluster keeps from one start to the next.
    ///
    /// The data includes the membership, so peers with other ids get a directory of their own. The
    /// script records the ids in the file `members` there. A directory is named after the size at
    /// the first start, so the data of three peers that were resized to five is still in `demo-3`.
    static let chooseData = Command(forScript: "data", "choose the data directory") { context in
        let file = try context.loadScriptFile()
        let prefix = ".run/data/\(file.configuration.cluster)-"
        let ids = Set(file.configuration.peers.map(\.id.description))
        let withSameMembers = FileUtilities.paths(matching: prefix + "[345]*").filter { directory in
            // The pattern also matches the data of another cluster, such as one named demo-3.
            !directory.dropFirst(prefix.count).contains("-")
                && recordedMembers(in: directory).map(Set.init) == ids
        }
        if let latest = withSameMembers.max(by: { lastUse(of: $0) < lastUse(of: $1) }) {
            return [latest]
        }
        let first = prefix + "\(file.size)"
        var directory = first
        var number = 1
        while let members = recordedMembers(in: directory), !file.canContinue(fromMembers: members)
        {
            number += 1
            directory = "\(first).\(number)"
        }
        return [directory]
    }

    /// Prints how to see the kind of failover that the cluster file does not choose.
    static let suggestOtherFailover = Command(
        forScript: "other-failover", "say how to see the other kind of failover"
    ) { context in
        let edit =
            switch try context.loadScriptFile().configuration.timing.failover {
            case .timeoutOnly:
                #"To see a failover in milliseconds, delete "fastFailover": false from cluster.json"#
            case .fast, .withoutProbing:
                #"To let the random timeouts decide, set "fastFailover": false in cluster.json"#
            }
        return ["\(edit),", "and run \(context.script) demo again."]
    }

    private static func recordedMembers(in directory: String) -> [String]? {
        let text = try? FileUtilities.text(of: "\(directory)/members", atMost: 1_024)
        return text?.split(whereSeparator: \.isWhitespace).map(String.init)
    }

    /// Returns when the script last started or resized the cluster of a data directory.
    private static func lastUse(of directory: String) -> Duration {
        FileUtilities.modificationTime(of: "\(directory)/members") ?? .zero
    }
}

extension CommandContext {
    fileprivate func requestedSize() throws -> Int? {
        try arguments.number(.size, in: 3...5).map { Int($0) }
    }

    /// Loads the cluster file, and throws unless the script can start its peers.
    fileprivate func loadScriptFile() throws -> ScriptClusterFile {
        let file = try ScriptClusterFile(
            try ClusterConfiguration.contents(ofFile: configurationPath), named: configurationPath)
        _ = try file.configuration.keyFile.map { try KeyFile.load($0) }
        guard 3...5 ~= file.size else {
            throw CommandError(
                "\(configurationPath) must list 3 to 5 peers for this script, but lists \(file.size)",
                status: .badConfiguration)
        }
        for peer in file.configuration.peers { _ = try file.localAddresses(of: peer) }
        return file
    }
}
