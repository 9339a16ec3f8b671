import RaftPOSIX
import Testing

struct LargeGroupTests {
    @Test(
        "a group with 10,000 members hides neither its members nor the other groups",
        .needsRight(to: .createNamespaces))
    func largeGroup() async {
        await #expect(processExitsWith: .success) { try Self.checkLargeGroup() }
    }

    private static func checkLargeGroup() throws {
        let members = (1...10_000).map { "user\($0)" }.joined(separator: ",")
        let machine = try FakeMachine(emptying: ["/etc"])
        try machine.write("/etc/passwd", "root:x:0:0::/:\nuser10000:x:7:0::/:\n")
        try machine.write("/etc/group", "staff:x:1:\(members)\napp:x:2:\n")

        #expect(Account.group("staff").lookUp() == .found(home: nil))
        #expect(Account.group("app").lookUp() == .found(home: nil))
        #expect(Account.group("gone").lookUp() == .missing)
        #expect(Account.members(ofGroup: 1) == [7])
    }
}
