import Raft
import RaftAuthentication
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Who learns what about a health check that fails")
struct CheckOutputTests {
    private static let stranger = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)
    private static let exit = TaskFailure.ended(.status(1))
    private static let settings = CommandSettings(
        name: "./svc", exitPolicy: .restart, plan: GuardPlan(check: HealthCheckPlan()))

    private func running() -> Rig {
        var rig = Rig(command: Self.settings)
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    /// Returns a follower with a key, whose own server fails the check of `--check-on all`.
    private func keyedSpare(_ unsigned: UnsignedDatagramPolicy = .refused) -> KeyedRig {
        var settings = CommandSettings(
            name: "app", exitPolicy: .resign,
            plan: GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true))
        settings.checkScope = .all
        var keyed = KeyedRig()
        keyed.rig = Rig(
            Rig.settings(keys: KeySettings(.test(1), unsigned: unsigned)), command: settings)
        keyed.rig.take(.guardReport(.ready))
        keyed.rig.take(.guardReport(.checked(.failing(inARow: 1, Self.exit, output: "secret"))))
        return keyed
    }

    private func command(in reply: Reply?) -> CommandReport? {
        if case .state(let report)? = reply { report.command } else { nil }
    }

    private func reason(in datagrams: [[UInt8]]) -> String? {
        guard case .reply(let reply, _, _)? = try? Rig.codec.decode(datagrams.first ?? [])
        else { return nil }
        return command(in: reply)?.reason
    }

    @Test("without a key, only the cluster's machines get the output, also after the run has ended")
    func withoutKey() {
        var rig = running()
        rig.take(.guardReport(.checkIgnored(Self.exit, graceEnd: rig.now, output: "secret")))
        #expect(rig.state()?.command?.uncountedCheckError?.checkOutput == "secret")
        #expect(
            command(in: rig.ask(.state, from: Self.stranger))?.uncountedCheckError
                == ServiceError("exited with status 1"))
        let failure = GuardReport.checked(.failing(inARow: 3, Self.exit, output: "secret"))
        for input in [.guardReport(failure), ServiceInput.commandEnded(0, .check)] {
            rig.take(input)
            #expect(rig.state()?.command?.reason == "exited with status 1: secret")
            for query in [Query.state, .paths, .lease] {
                let report = command(in: rig.ask(query, from: Self.stranger))
                #expect(report?.reason == "exited with status 1")
            }
        }
    }

    @Test("an unsigned query gets the output only where it could read the store")
    func unsigned() {
        for policy in [UnsignedDatagramPolicy.refused, .accepted] {
            var keyed = keyedSpare(policy)
            let query = KeyedRig.query(.state)
            #expect(reason(in: keyed.ask(query)) == "exited with status 1")
            #expect(
                reason(in: keyed.ask(query, from: Rig.client))
                    == "exited with status 1" + (policy == .accepted ? ": secret" : ""))
        }
    }

    @Test("a signed query gets the output after a challenge, and its replay does not")
    func signed() throws {
        var keyed = keyedSpare()
        var client = keyed.client()
        // This is how one peer asks another, and it could not answer a challenge.
        #expect(
            reason(in: keyed.ask(client.sign(KeyedRig.query(.state)))) == "exited with status 1")

        let query = try Rig.codec.encode(.query(.state, sequence: 9), wantsCheckOutput: true)
        let challenge = try #require(keyed.ask(client.sign(query)).first)
        #expect(keyed.ask(client.sign(query)).isEmpty, "a retry does not end the query")
        #expect(client.receive(challenge) == .challenged)
        let fresh = client.sign(query)
        #expect(reason(in: keyed.ask(fresh)) == "exited with status 1: secret")
        #expect(reason(in: keyed.ask(fresh)) != "exited with status 1: secret")
    }

    @Test(
        "a failure that does not count is overdue after the start period, until a pass or a pause")
    func overdue() throws {
        for endsWithPause in [false, true] {
            var rig = running()
            rig.take(.guardReport(.checkIgnored(Self.exit, graceEnd: rig.now + .milliseconds(20))))
            #expect(rig.state()?.command?.isCheckOverdue == false)
            rig.pass(.milliseconds(20))
            let command = try #require(rig.state()?.command)
            #expect(command.isCheckOverdue && command.state == .running && command.problem == nil)
            for _ in 1...2 {
                rig.take(.guardReport(.checkIgnored(Self.exit, graceEnd: rig.now)))
            }
            #expect(rig.messages(of: "commandUnhealthy").count == 1)
            if endsWithPause {
                _ = rig.ask(.pause(true))
            } else {
                rig.take(.guardReport(.checked(.passing)))
            }
            #expect(rig.state()?.command?.isCheckOverdue == false)
            #expect(rig.state()?.command?.uncountedCheckError == nil)
        }
    }
}
