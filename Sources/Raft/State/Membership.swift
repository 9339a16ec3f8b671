/// The voting members of a cluster, their priorities as leaders, and the rule for what counts as a
/// majority.
public struct Membership: Hashable, Sendable {
    /// The ids of all voting members, in ascending order.
    public let members: [NodeID]

    /// The priority of each member, in the order of ``members``.
    private let priorities: [Int]

    /// The sets of voters that must each reach their own quorum.
    ///
    /// There are two sets during a membership change, and one otherwise.
    private let voterSets: [VoterSet]

    /// The members whose disks have been replaced.
    ///
    /// Such a member replies from a different disk than the one in the membership record, so its
    /// replies do not count toward a quorum.
    package let vacancies: [NodeID]

    /// A set of voters and the size of its quorum.
    ///
    /// During joint consensus (§6), the old members and the new members each form one set.
    package struct VoterSet: Hashable, Sendable {
        let voters: [NodeID]
        let quorum: Int

        package init(_ voters: [NodeID], quorum: Int) {
            self.voters = voters
            self.quorum = quorum
        }
    }

    /// The range of valid leader priorities.
    public static let priorityRange = 0...100

    /// The priority of a peer that has no configured priority.
    public static let defaultPriority = 1

    /// Creates a membership in which a simple majority of `members` decides.
    ///
    /// A member that is missing from `priorities` gets ``defaultPriority``.
    ///
    /// - Precondition: `members` is not empty and has no duplicates, and every priority is in
    ///   ``priorityRange``.
    public init(_ members: [NodeID], priorities: [NodeID: Int] = [:]) {
        precondition(!members.isEmpty, "a cluster has at least one peer")
        self.members = members.sorted()
        precondition(
            zip(self.members, self.members.dropFirst()).allSatisfy { $0 != $1 }, "ids are unique")
        self.priorities = self.members.map { priorities[$0] ?? Membership.defaultPriority }
        precondition(
            self.priorities.allSatisfy(Membership.priorityRange.contains), "priorities are 0 to 100"
        )
        voterSets = [VoterSet(self.members, quorum: members.count / 2 + 1)]
        vacancies = []
    }

    /// Creates a membership in which every decision needs a quorum from each set of voters.
    package init(voterSets: [VoterSet], vacancies: [NodeID], priorities: [NodeID: Int]) {
        self.voterSets = voterSets.map { set in
            VoterSet(set.voters.filter { !vacancies.contains($0) }, quorum: set.quorum)
        }
        self.vacancies = vacancies
        members = Set(self.voterSets.flatMap(\.voters)).sorted()
        self.priorities = members.map { priorities[$0] ?? Membership.defaultPriority }
    }

    /// The size of a majority of all *configured* peers, whether or not they are reachable (§5.2).
    public var quorum: Int { voterSets[0].quorum }

    /// Returns whether the peers that satisfy the predicate form a majority.
    ///
    /// During a membership change, "agreement (for elections and entry commitment) requires
    /// separate majorities from both the old and new configurations" (§6).
    package func isQuorum(where isIncluded: (NodeID) -> Bool) -> Bool {
        voterSets.allSatisfy { $0.voters.count(where: isIncluded) >= $0.quorum }
    }

    /// Returns the highest value that a majority of the peers have reached or exceeded, or `nil` if
    /// no majority has a value.
    ///
    /// `report` returns a peer and its value for each index below `count`. For example, if three
    /// peers have the match indexes 9, 7 and 4, the result is 7.
    func highestValueReachedByQuorum<Value: Comparable>(
        among count: Int, _ report: (Int) -> (peer: NodeID, value: Value?)
    ) -> Value? {
        var least: Value?
        for voterSet in voterSets {
            var best: Value?
            for index in 0..<count {
                guard let value = report(index).value, best.map({ value > $0 }) ?? true else {
                    continue
                }
                let reaching = (0..<count).count { other in
                    let (peer, reached) = report(other)
                    return reached.map { $0 >= value } == true && voterSet.voters.contains(peer)
                }
                if reaching >= voterSet.quorum { best = value }
            }
            guard let best else { return nil }
            least = min(least ?? best, best)
        }
        return least
    }

    /// Returns whether this membership and `other` have the same voters and quorums, ignoring
    /// priorities.
    func hasSameQuorums(as other: Membership) -> Bool { voterSets == other.voterSets }

    /// Returns whether the given peer is a voting member.
    public func contains(_ member: NodeID) -> Bool { members.contains(member) }

    /// Returns a member's priority as a leader.
    ///
    /// The priority is 0 for a witness, which votes but should not lead.
    public func priority(of member: NodeID) -> Int {
        members.firstIndex(of: member).map { priorities[$0] } ?? 0
    }

    /// Returns how many members lie between `other` and `member` in the order of their ids,
    /// wrapping around at the end.
    ///
    /// If `other` is `nil`, the count starts at the first member.
    func memberCount(between other: NodeID?, and member: NodeID) -> Int {
        guard let end = members.firstIndex(of: member) else { return members.count }
        guard let other, let start = members.firstIndex(of: other) else { return end }
        return (end - start - 1 + members.count) % members.count
    }

    /// A warning that an even number of peers adds no fault tolerance over the next smaller odd
    /// number.
    ///
    /// It is `nil` if the number of peers is odd.
    public var evenNumberAdvice: String? {
        guard members.count.isMultiple(of: 2) else { return nil }
        return "\(members.count) peers survive the loss of no more peers than "
            + "\(members.count - 1) would; use an odd number"
    }
}
