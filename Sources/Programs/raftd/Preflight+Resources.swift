import RaftCommandLine
import RaftPOSIX
import RaftResources

/// Checks whether this machine could hold the floating addresses and the units.
extension Preflight {
    mutating func checkFloatingAddresses() {
        guard !run.service.addresses.isEmpty else { return }
        if let problem = run.addressOfPeer { return checklist.add(.bad, "\(problem)") }
        do {
            _ = try AddressHolder(run.service.addresses, announces: false)
        } catch {
            checklist.add(.bad, "\(error)")
        }
        for floating in run.service.addresses {
            let name = "floating address \(floating.description.printable)"
            do {
                let place = try floating.place()
                let found = "/\(place.prefix) on \(place.interface.name.printable)"
                checklist.add(
                    place.problem == nil ? .good : .doubtful, "\(name): \(place.problem ?? found)")
            } catch {
                checklist.add(
                    .bad, "\(name): \(error); correct it, or write ADDRESS/PREFIX%INTERFACE")
            }
            guard floating.isHere, !floating.isLeasedHere else { continue }
            checklist.add(
                .doubtful,
                "this machine has \(floating.host) already, and raftd takes it over; on every "
                    + "machine, stop keepalived or whatever adds it, and remove it from the "
                    + "network's configuration")
        }
    }

    /// Adds a line for each unit, and returns those that systemd has.
    mutating func checkServiceUnits() -> [InstalledUnit] {
        run.service.units.compactMap { name in
            do throws(ResourceProblem) {
                let unit = try InstalledUnit(name)
                checklist.add(.good, "unit \(unit.name): installed")
                return unit
            } catch {
                checklist.add(.bad, "\(error)")
                return nil
            }
        }
    }

    mutating func checkGates(of units: [InstalledUnit]) {
        let missing = MissingGates(gates: units.compactMap(run.missingGate))
        guard !missing.gates.isEmpty else { return }
        checklist.add(.bad, "\(missing)")
        appendix = missing.dropIns
    }
}
