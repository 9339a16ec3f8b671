import RaftCommandLine
import RaftPOSIX
import RaftResources

/// Checks whether this machine could take over the floating IP addresses and run the systemd units.
extension Preflight {
    mutating func checkFloatingAddresses() {
        guard !runOptions.service.addresses.isEmpty else { return }
        if let problem = try? runOptions.floatingAddressConflict() {
            return report.add(.bad, "\(problem)")
        }
        do {
            _ = try FloatingAddressDriver(runOptions.service.addresses, announces: false)
        } catch {
            report.add(.bad, "\(error)")
        }
        let network = LocalNetwork()
        for floating in runOptions.service.addresses {
            let name = "floating address \(floating.description.printable)"
            if network.isBroadcast(floating) {
                report.add(.bad, "\(name) is its network's broadcast address; choose another")
            }
            do {
                let placement = try network.placement(of: floating)
                let found = "/\(placement.prefix) on \(placement.interface.name.printable)"
                report.add(
                    placement.problem == nil ? .good : .doubtful,
                    "\(name): \(placement.problem ?? found)")
                if placement.interface.hardwareAddress == nil {
                    report.add(
                        .doubtful,
                        "\(floating.host) cannot be announced on "
                            + "\(placement.interface.name.printable), which has no neighbour "
                            + "discovery, so clients reach it only if you move their route: see "
                            + "\"Floating addresses and load balancers\" in the manual")
                }
            } catch {
                report.add(
                    .bad, "\(name): \(error); correct it, or write ADDRESS/PREFIX%INTERFACE")
            }
            guard network.has(floating), !network.hasWithLifetime(floating) else { continue }
            report.add(.doubtful, floating.takeoverWarning)
        }
    }

    /// Reports whether each systemd unit of the service is installed, and returns the installed
    /// ones.
    mutating func checkServiceUnits() -> [InstalledUnit] {
        let units = runOptions.service.units.compactMap { name -> InstalledUnit? in
            do throws(ResourceError) {
                let unit = try InstalledUnit(name)
                report.add(.good, "unit \(unit.name): installed")
                return unit
            } catch {
                report.add(.bad, "\(error)")
                return nil
            }
        }
        for warning in UnitWarnings(units: units, options: runOptions.service).all {
            report.add(.doubtful, warning)
        }
        let cleanup = runOptions.service.cleanup
        for unit in units {
            let danger = UnitContainers(of: unit, cleanup: cleanup).reasonToRefuse(
                mayStartPrograms: true)
            if let warning = danger ?? unit.escapedProcessWarning(cleanup: cleanup) {
                report.add(.doubtful, warning)
            }
        }
        return units
    }
}
