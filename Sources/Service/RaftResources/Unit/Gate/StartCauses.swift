internal import Raft
internal import RaftPOSIX

/// Finds the units that would make systemd start a unit, although it is disabled.
///
/// For example, a generator makes the enabled `postgresql` want `postgresql@15-main`, and
/// `systemctl disable postgresql@15-main` does not change that.
package enum StartCauses {
    private static let relations = [
        "WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy", "OnFailureOf",
        "OnSuccessOf",
    ]

    /// Asks systemd which units would start the given one.
    ///
    /// - Throws: An error if systemd does not answer.
    package static func units(starting unit: UnitName) throws -> [String] {
        let systemd = try SystemdConnection()
        return try units(starting: unit.description) { name in
            let reply = try systemd.sendAndWait([.getProperties(ofAnyUnit: name)])[0]
            guard reply.kind == .reply else {
                throw ResourceError("systemd cannot describe \(name): \(reply.body[0].text)")
            }
            return reply.body[0]
        }
    }

    /// Returns the units that pull in `unit`, and that are active or are pulled in themselves.
    ///
    /// `nfs-mountd` is bound to `nfs-server`, but does not count, because only `nfs-server` would
    /// start it.
    static func units(starting unit: String, properties: (String) throws -> BusValue) throws
        -> [String]
    {
        try causes(in: properties(unit)).filter { cause in
            var seen: Set = [unit, cause]
            var pending = [cause]
            while let name = pending.popLast() {
                let next = try properties(name)
                // A target may be inactive only because the boot has not reached it.
                if next["ActiveState"].text == "active" || next["Job"][0].number != 0 {
                    return true
                }
                pending += causes(in: next).filter { seen.insert($0).inserted }
            }
            return false
        }
    }

    private static func causes(in properties: BusValue) -> [String] {
        // The next boot removes a mask of `systemctl mask --runtime`.
        let isTemporary = properties["UnitFileState"].text == "masked-runtime"
        guard properties["LoadState"].text != "masked" || isTemporary else { return [] }
        return Set(relations.flatMap { properties[$0].texts }).sorted()
    }
}
