internal import RaftControlKit
internal import RaftJSON
internal import RaftResources
internal import RaftVerdict

/// What would end with keepalived if a cluster took its place.
struct KeepalivedLosses {
    let report: KeepalivedReport
    let service: ServiceOptions

    /// The floating addresses of the clusters that already run on this machine.
    var servedAddresses: [FloatingAddress] = []
    var clusterExists = false

    /// The error that lists each loss with its remedy, or `nil` if nothing would be lost.
    var refusal: CommandError? {
        let kinds = [addresses, routes, staticAddresses, virtualServers, scripts, checks]
        let lines = kinds.filter { !$0.items.isEmpty }.flatMap { kind in
            kind.items.distinct + ["  \(kind.remedy)"]
        }
        guard !lines.isEmpty else { return nil }
        return CommandError(
            "the following would end with keepalived, so nothing has changed. Fix each, run "
                + "systemctl reload keepalived if you have edited keepalived.conf, and try again:",
            details: lines)
    }

    /// The settings that also end, but without which clients are served as before.
    var minorLosses: [String] {
        let ownInterfaces = report.addresses.map(\.floating.interface)
        let sendsMail = report.fields.contains {
            $0.name == "Using smtp notification" && $0.value == "yes"
        }
        let interfaces = names(under: "Tracked interfaces").filter { !ownInterfaces.contains($0) }
        let losses =
            interfaces.map { "track_interface \($0)" }
            + names(under: "Tracked files").map { "track_file \($0)" }
            + names(under: "Tracked BFDs").map { "track_bfd \($0)" }
        return losses.distinct + (sendsMail ? ["smtp_alert"] : [])
    }

    // MARK: The kinds of losses

    private typealias Kind = (items: [String], remedy: String)

    private var addresses: Kind {
        let taken = Set((service.addresses + servedAddresses).map(\.address))
        let lost = report.addresses.map(\.floating).filter { !taken.contains($0.address) }
        return (
            lost.map { "the address \($0)" },
            clusterExists
                ? "Remove it from keepalived.conf. Afterwards, raftctl update can add it."
                : "Add it with another --floating-ip, or leave that option out to take all."
        )
    }

    private var routes: Kind {
        // keepalived begins a route with the verb that it would give to `ip route`.
        let routes = items(under: "Virtual Routes", "Static Routes").map { words in
            ["the route"] + words.drop { ["add", "append", "prepend"].contains($0) }
        }
        let rules = items(under: "Virtual Rules", "Static Rules").map { ["the rule"] + $0 }
        return (
            (routes + rules).map(Self.withoutKeepalivedFlags),
            "Move it from keepalived.conf to each machine's network configuration, and apply that "
                + "right after the reload, which deletes it. If it needs a floating address, add "
                + "it in a unit instead, and name that with --unit."
        )
    }

    private var staticAddresses: Kind {
        (
            items(under: "Static Addresses").map {
                Self.withoutKeepalivedFlags(["the static address"] + $0)
            },
            "Move it from keepalived.conf to this machine's network configuration, and apply that "
                + "right after the reload, which deletes it."
        )
    }

    private var virtualServers: Kind {
        let servers = report.fields.filter {
            ["VS VIP", "VS GROUP", "VS FWMARK"].contains($0.name)
        }
        return (
            servers.map { "virtual_server \($0.value.replacing(text: ", VPORT =", with: ""))" },
            "raft does not balance load. Let a proxy such as HAProxy do that, and then remove it "
                + "from keepalived.conf."
        )
    }

    private var scripts: Kind {
        let scripts = report.fields.compactMap { field in
            Self.keyword(ofScript: field.name).map { keyword in
                // The command is followed by ", uid:gid 0:0".
                let command = field.value.split(separator: " ").prefix { $0 != "uid:gid" }
                return "\(keyword) \(command.joined(separator: " ").dropLast())"
            }
        }
        return (
            scripts,
            "Remove it from keepalived.conf. Use --unit to start and stop a service with the "
                + "addresses, and --on-change to report a new leader."
        )
    }

    private var checks: Kind {
        let scripts = names(under: "Tracked scripts").map { "track_script \($0)" }
        let processes = names(under: "Tracked processes", "Tracked process").map {
            "track_process \($0)"
        }
        let isReplaced = service.check != nil || !service.units.isEmpty
        return (
            isReplaced ? [] : scripts + processes,
            "Give the cluster the same test with --check-command, such as 'pgrep -x haproxy'."
        )
    }

    // MARK: Reading the report

    private func items(under headings: String...) -> [[String]] {
        report.fields.filter { headings.contains($0.name) }.flatMap(\.items)
    }

    /// Returns the names in items such as `haproxy, weight 0`.
    private func names(under headings: String...) -> [String] {
        headings.flatMap { items(under: $0) }.compactMap(\.first).map { word in
            word.hasSuffix(",") || word.hasSuffix(":") ? String(word.dropLast()) : word
        }
    }

    private static func withoutKeepalivedFlags(_ words: [String]) -> String {
        words.filter { !["no_track", "set"].contains($0) }.joined(separator: " ")
    }

    /// Returns the word of keepalived.conf for a field that names a script or a FIFO for one.
    private static func keyword(ofScript field: String) -> String? {
        let words = field.lowercased().split(separator: " ")
        if words.suffix(3) == ["state", "transition", "script"] {
            let event = words.dropLast(3).filter { $0 != "generic" }
            return (["notify"] + event).joined(separator: "_")
        }
        let isGlobal = ["Startup script", "Shutdown script"].contains(field)
        guard isGlobal || field.hasSuffix(" notify fifo") else { return nil }
        return words.filter { $0 != "global" }.joined(separator: "_")
    }
}
