/// The peers whose votes count, in a fixed order.
public struct Membership: Hashable, Sendable {
    /// All peers, sorted by their ids.
    public let members: [NodeID]

    /// In the order of ``members``.
    private let priorities: [Int]

    /// The sets that each need their own quorum: two during a change of the members, otherwise one.
    private let halves: [Half]

    /// The members of which another disk answers at present; they count as silent.
    package let vacancies: [NodeID]

    /// The old or the new members of a joint consensus (§6), or the only ones.
    package struct Half: Hashable, Sendable {
        let voters: [NodeID]
        let quorum: Int

        package init(_ voters: [NodeID], quorum: Int) {
            self.voters = voters
            self.quorum = quorum
        }
    }

    /// The allowed priorities.
    public static let priorityRange = 0...100

    /// The priority of a peer if none is configured.
    public static let defaultPriority = 1

    /// A cluster of these members; `priorities` has those that differ from the default.
    ///
    /// - Precondition: at least one member, no two the same, and no priority out of range.
    public init(_ members: [NodeID], priorities: [NodeID: Int] = [:]) {
        precondition(!members.isEmpty, "a cluster has at least one peer")
        self.members = members.sorted()
        precondition(
            zip(self.members, self.members.dropFirst()).allSatisfy { $0 != $1 }, "ids are unique")
        self.priorities = self.members.map { priorities[$0] ?? Membership.defaultPriority }
        precondition(
            self.priorities.allSatisfy(Membership.priorityRange.contains), "priorities are 0 to 100"
        )
        halves = [Half(self.members, quorum: members.count / 2 + 1)]
        vacancies = []
    }

    /// A cluster in which every decision needs a quorum of each half.
    package init(halves: [Half], vacancies: [NodeID], priorities: [NodeID: Int]) {
        self.halves = halves.map { half in
            Half(half.voters.filter { !vacancies.contains($0) }, quorum: half.quorum)
        }
        self.vacancies = vacancies
        members = Set(self.halves.flatMap(\.voters)).sorted()
        self.priorities = members.map { priorities[$0] ?? Membership.defaultPriority }
    }

    /// The size of a majority of the *configured* peers, reachable or not (§5.2).
    public var quorum: Int { halves[0].quorum }

    /// Whether these peers may decide: "agreement (for elections and entry commitment) requires
    /// separate majorities from both the old and new configurations" (§6).
    package func isQuorum(where isAmong: (NodeID) -> Bool) -> Bool {
        halves.allSatisfy { $0.voters.count(where: isAmong) >= $0.quorum }
    }

    /// The greatest value that a quorum has reached, among `count` peers; `nil` if there is none.
    func reached<Value: Comparable>(
        among count: Int, _ report: (Int) -> (peer: NodeID, value: Value?)
    ) -> Value? {
        var least: Value?
        for half in halves {
            var best: Value?
            for index in 0..<count {
                guard let value = report(index).value, best.map({ value > $0 }) ?? true else {
                    continue
                }
                let reaching = (0..<count).count { other in
                    let (peer, reached) = report(other)
                    return reached.map { $0 >= value } == true && half.voters.contains(peer)
                }
                if reaching >= half.quorum { best = value }
            }
            guard let best else { return nil }
            least = min(least ?? best, best)
        }
        return least
    }

    /// Whether both need the same votes, whatever their priorities are.
    func hasSameQuorums(as other: Membership) -> Bool { halves == other.halves }

    /// Whether this peer belongs to the cluster.
    public func contains(_ member: NodeID) -> Bool { members.contains(member) }

    /// The priority of this peer as a leader; 0 for a witness, which should not lead.
    public func priority(of member: NodeID) -> Int {
        members.firstIndex(of: member).map { priorities[$0] } ?? 0
    }

    /// How many members stand for election before this one after `leader` is gone.
    ///
    /// Members of higher priority come first. Among equals, the order is that of the ids, beginning
    /// after the leader and going round. The leader comes last, and so does a peer that is not a
    /// member.
    func rank(of member: NodeID, after leader: NodeID?) -> Int {
        guard contains(member) else { return members.count }
        guard member != leader else { return members.count - 1 }
        let own = priority(of: member)
        let distance = distance(from: leader, to: member)
        return zip(members, priorities).count { other, priority in
            guard other != leader, priority == own else { return other != leader && priority > own }
            return self.distance(from: leader, to: other) < distance
        }
    }

    /// How many members come between two members; the first one after `other` has distance 0.
    private func distance(from other: NodeID?, to member: NodeID) -> Int {
        guard let end = members.firstIndex(of: member) else { return members.count }
        guard let other, let start = members.firstIndex(of: other) else { return end }
        return (end - start - 1 + members.count) % members.count
    }

    /// Why an even number of peers is no better than one less; `nil` if the number is odd.
    public var evenNumberAdvice: String? {
        guard members.count.isMultiple(of: 2) else { return nil }
        return "\(members.count) peers survive the loss of no more peers than "
            + "\(members.count - 1) would; use an odd number"
    }
}
