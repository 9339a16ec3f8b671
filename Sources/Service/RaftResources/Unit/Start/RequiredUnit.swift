/// A unit of any type that must exist for one of the service's units to start.
///
/// systemd follows `Requires=`, `BindsTo=` and `Requisite=` before it runs anything, and refuses
/// the whole start if it cannot load one of those units. That holds even for a unit that is active.
struct RequiredUnit: Hashable, Sendable {
    let name: String

    /// The unit that requires this one, or `nil` if the service's unit does so itself.
    let requiredBy: String?
    private let loadState: String
    private let isActive: Bool

    /// Whether this is a mount, a swap or a scope that exists only while it is active.
    ///
    /// For example, `mount /dev/sdb /srv` creates `srv.mount` without any unit file. systemd cannot
    /// start such a unit, but a script may create it in time.
    private let isCreatedAtRunTime: Bool

    private init(_ name: String, requiredBy: String?, properties: BusValue) {
        self.name = name
        self.requiredBy = requiredBy
        loadState = properties["LoadState"].text
        isActive = !["inactive", "failed"].contains(properties["ActiveState"].text)
        // The root mount needs no unit file, because it is perpetual.
        isCreatedAtRunTime =
            [".mount", ".swap", ".scope"].contains(where: name.hasSuffix)
            && ["loaded", "not-found"].contains(loadState)
            && properties["FragmentPath"].text.isEmpty && properties["Perpetual"].number == 0
    }

    /// Returns the units that `unit` requires, directly or through other units, nearest first.
    static func all<Failure>(
        of unit: UnitSettings, properties: (String) throws(Failure) -> BusValue
    ) throws(Failure) -> [RequiredUnit] {
        let root = unit.name.description
        var found: [RequiredUnit] = []
        var known: [String: (String) -> BusValue] = [root: { unit[$0] }]
        var started: Set = [root]
        var pending = [root][...]
        while let parent = pending.popFirst(), let property = known[parent] {
            let toStart = Set(property("Requires").texts + property("BindsTo").texts)
            for name in toStart.union(property("Requisite").texts).sorted() where known[name] == nil
            {
                let values = try properties(name)
                known[name] = { values[$0] }
                found.append(
                    RequiredUnit(
                        name, requiredBy: parent == root ? nil : parent, properties: values))
            }
            // systemd does not start a unit in `Requisite=`, so its requirements do not matter.
            pending += toStart.sorted().filter { started.insert($0).inserted }
        }
        return found
    }

    /// The reason why this unit is certain to fail the start, or `nil` if there is none.
    var blocker: String? {
        guard !isCreatedAtRunTime else { return nil }
        return GatedUnit.description(ofLoadState: loadState).map { "\(subject) \($0)" }
    }

    /// Returns why this unit may fail the start of `unit`, or `nil` if there is no such reason.
    ///
    /// `isOnlyUnit` says whether the service consists of `unit` alone.
    func doubt(aboutStartOf unit: UnitSettings, isOnlyUnit: Bool) -> String? {
        if isCreatedAtRunTime {
            return loadState == "not-found" || !isActive ? "\(subject) is not installed" : nil
        }
        // systemd reports every device as loaded, and an absent one as inactive.
        guard isDirectlyRequiredDevice, loadState == "loaded", !isActive else { return nil }
        let needsDevice = (unit["After"].texts + unit["BindsTo"].texts).contains(name)
        // A correct follower lacks a device that another unit creates, such as a tunnel.
        let mayBeCreated = !isOnlyUnit || !unit.unitsThatMayRunPrograms.allSatisfy(Self.isDevice)
        return needsDevice && !mayBeCreated ? "\(subject) is not present" : nil
    }

    /// Whether the doubt about this unit can come or go although no unit file changes.
    var canChangeAtRunTime: Bool { isCreatedAtRunTime || isDirectlyRequiredDevice }

    /// This leaves out the device behind a mount, because a shared disk is often attached only to
    /// the leader.
    private var isDirectlyRequiredDevice: Bool { Self.isDevice(name) && requiredBy == nil }

    private static func isDevice(_ name: String) -> Bool { name.hasSuffix(".device") }

    private var subject: String {
        requiredBy.map { "\(name), which \($0) requires," } ?? "the required \(name)"
    }
}
