/// Repairs the socket units of a socket-activated service just before the service starts.
///
/// Suppose that a client connects to `app.socket` on the follower peer 2. The gate refuses to start
/// `app.service`, so systemd soon gives up on the socket. If peer 2 then took over without a repair,
/// the service would start without its socket, and no client could reach it.
struct FailedSockets {
    let units: [UnitName]

    /// The calls that find out which sockets have failed.
    var queries: [BusCall] { [.listFailedSockets] + units.map { .listUnits(triggering: $0) } }

    /// Returns the calls that start the service's failed sockets, given the replies to `queries`.
    ///
    /// A socket that the administrator has stopped or masked is left alone.
    func repairs(given reply: (BusCall) -> BusValue) -> [BusCall] {
        let triggers = units.flatMap { reply(.listUnits(triggering: $0)).texts }
        let failed = reply(.listFailedSockets).list.filter { $0[2].text == "loaded" }
        return failed.map { $0[0].text }.filter(triggers.contains).flatMap { socket -> [BusCall] in
            [
                .managerMethodCall("ResetFailedUnit", socket),
                .managerMethodCall("StartUnit", socket, "replace"),
            ]
        }
    }
}
