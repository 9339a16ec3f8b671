import Testing

@testable import RaftResources

struct FailedSocketsTests {
    @Test("only the failed sockets that trigger the service are started before it")
    func repairs() throws {
        let sockets = FailedSockets(units: [try #require(UnitName("app"))])
        let failed = [
            ["app.socket", "", "loaded"], ["old.socket", "", "masked"],
            ["other.socket", "", "loaded"],
        ]
        let triggers = ["app.socket", "old.socket", "stopped.socket"]
        let calls = sockets.repairs { call in
            call == .listFailedSockets
                ? .list(failed.map { .list($0.map(BusValue.text)) })
                : .list(triggers.map(BusValue.text))
        }
        #expect(
            calls.filter { $0.member == "StartUnit" } == [
                .managerMethodCall("StartUnit", "app.socket", "replace")
            ])
    }
}
