internal import RaftResources

// A failed `leave` is typed again, so these plans have no undo.
extension SetupPlan {
    /// The plan of a plain `leave`.
    static func leaving(on facts: MachineFacts) -> SetupPlan {
        var steps = savingService(on: facts)
        if !facts.gatedUnits.isEmpty { steps.append(.announce("waiting for the service to stop")) }
        return SetupPlan(steps: steps + uninstalling(on: facts, keeping: []))
    }

    /// The plan of `leave --undo`, which enables and starts `units`.
    ///
    /// Only the last member may have any, or the service would run on two machines.
    static func leavingForPlainService(_ units: [UnitName], on facts: MachineFacts) -> SetupPlan {
        var steps = savingService(on: facts)
        if !units.isEmpty {
            steps.append(.announce("waiting for the service to stop and to start"))
        }
        steps += [.stopPeer, .confirmUndoIsAllowed]
        steps += uninstalling(on: facts, keeping: units)
        if !units.isEmpty {
            let names = units.map(\.description)
            steps += units.filter { facts.unitFiles[$0] != .generated }.map { .enable("\($0)") }
            steps += (names + facts.runningUnits.filter { !names.contains($0) }).map { .start($0) }
        }
        steps.append(.remove(facts.paths.configuration))
        if !facts.isKeyShared { steps.append(.remove(facts.paths.newKey)) }
        return SetupPlan(steps: steps + [.setDataAside, .remove(facts.paths.note)])
    }

    /// Stops and disables the peer and all units but the `kept` ones, and removes the drop-ins.
    static func uninstalling(on facts: MachineFacts, keeping kept: [UnitName]) -> [SetupStep] {
        var steps: [SetupStep] = [.disablePeer]
        for unit in facts.gatedUnits {
            if !kept.contains(unit) { steps += disabling(unit, on: facts) }
            steps.append(.removeDropIn(facts.gatePath(of: unit)))
        }
        return steps + [.removeDropIn(facts.paths.dropIn), .reloadSystemd]
    }

    private static func disabling(_ unit: UnitName, on facts: MachineFacts) -> [SetupStep] {
        let name = unit.description
        return switch facts.unitFiles[unit] ?? .ordinary {
        case .ordinary: [.stop(name), .disable(name)]
        case .linked(let path): [.stop(name), .disable(name), .link(path)]
        case .generated: [.stop(name)]
        case .unavailable: []
        }
    }

    /// Without the drop-ins, only the note tells a later `leave --undo` what the service was.
    private static func savingService(on facts: MachineFacts) -> [SetupStep] {
        guard let service = facts.configuredService, !service.words.isEmpty else { return [] }
        var note = facts.traces.note ?? SetupNote()
        note.service = service.words
        return [.writeNoteIfPossible(note)]
    }
}
