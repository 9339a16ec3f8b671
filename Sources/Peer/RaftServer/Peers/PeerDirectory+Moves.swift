internal import Raft

// The cluster file can announce a member's move days before it happens. The member is accepted at
// its old address until it has answered at the new one, and the `AddressBook` carries that over a
// restart.
//
// Suppose that the file of peer 2 moves peer 3 from 10.0.1.13 to 10.0.1.23. The book of peer 2 then
// says 10.0.1.13, so after a reboot the two peers can still elect a leader. As soon as peer 3 answers
// from 10.0.1.23, the book drops 10.0.1.13, where only a stale copy could still run.
extension PeerDirectory {
    /// Gives their old addresses back to the members that have not answered at their new ones yet.
    mutating func restoreMoves(from settings: ServerSettings) {
        for (index, entry) in entries.enumerated() where entry.outdatedFileEntry == nil {
            guard let member = settings.record?[entry.id], member.isVoting else { continue }
            let remembered = book.entries.first { $0.id == entry.id && $0.disk == member.disk }
            guard remembered?.name != entry.address else { continue }
            // The book knows nothing of a move that was announced while this peer was stopped.
            let recorded =
                member.address == entry.address ? nil : settings.recordedEndpoints[entry.id]
            guard let old = recorded ?? remembered?.address, book.mayRemember(old),
                !settings.peers.contains(where: { $0.endpoint == old })
            else { continue }
            entries[index].alternateEndpoints = [old]
        }
    }

    /// Writes into the book where to expect the members that the cluster file has moved.
    mutating func rememberMoves(_ record: MembershipRecord?) {
        for entry in entries where entry.outdatedFileEntry == nil {
            guard let member = record?[entry.id], member.isVoting else { continue }
            if let old = entry.alternateEndpoints.first {
                // The old address, or the old name, may belong to another member by now.
                guard !book.entries.contains(where: { $0.address == old }) else { continue }
                book.remember(.init(id: entry.id, disk: member.disk, name: "\(old)", address: old))
            } else if !entry.needsLookup, entry.lastHeardTime != nil,
                member.address != entry.address,
                let new = entry.endpoints.first
            {
                // Without this entry, a restart would go back to the address in the record.
                book.remember(
                    .init(id: entry.id, disk: member.disk, name: entry.address, address: new))
            }
        }
    }
}
