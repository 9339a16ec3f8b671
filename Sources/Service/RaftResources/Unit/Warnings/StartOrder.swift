/// The order in which systemd starts units, according to `After=` and `Before=`.
struct StartOrder {
    /// Returns the properties of a unit of any type.
    let properties: (String) -> BusValue

    /// Returns whether `After=` and `Before=` connect all of the given units, directly or through
    /// other units.
    ///
    /// Not every pair has to be ordered. For example, two servers may both start after the unit
    /// that mounts their data.
    func areLinkedByOrdering(_ units: [String]) -> Bool {
        // systemd knows only the settings of loaded units, so the search starts from both ends.
        let earlier = units.map { reachableUnits(from: $0, by: "After") }
        let later = units.map { reachableUnits(from: $0, by: "Before") }
        var connected = Array(units.indices.prefix(1))
        func isOrderedWithConnectedUnits(_ unit: Int) -> Bool {
            connected.contains {
                !earlier[unit].isDisjoint(with: later[$0])
                    || !later[unit].isDisjoint(with: earlier[$0])
            }
        }
        while let next = units.indices.first(where: {
            !connected.contains($0) && isOrderedWithConnectedUnits($0)
        }) {
            connected.append(next)
        }
        return connected.count == units.count
    }

    /// Returns all units that are transitively ordered before or after the given unit, including
    /// that unit.
    ///
    /// `setting` selects the direction, and is `After` or `Before`.
    private func reachableUnits(from unit: String, by setting: String) -> Set<String> {
        var found: Set = [unit]
        var pending = [unit]
        while let next = pending.popLast() {
            for other in properties(next)[setting].list.map(\.text)
            where !Self.bootTargets.contains(other) && found.insert(other).inserted {
                pending.append(other)
            }
        }
        return found
    }

    /// The targets that stay active after boot, and therefore do not delay any unit during a
    /// failover.
    private static let bootTargets = [
        "sysinit", "basic", "local-fs-pre", "local-fs", "remote-fs-pre", "remote-fs", "network-pre",
        "network", "network-online", "nss-lookup", "multi-user", "graphical", "shutdown",
    ].map { "\($0).target" }
}
