/// The keys of the store with their entries, in the order of the keys' bytes.
///
/// The elements are kept in short sorted arrays, called chunks, like the leaves of a B-tree.
/// Finding a key, or the first key with a prefix, takes two binary searches, and adding a key moves
/// only the rest of its chunk.
///
/// A copy shares its chunks with the original. So while another thread reads a copy for a listing
/// or a snapshot, a write copies only the list of chunks and the one chunk that it changes.
package struct SortedEntries: Sendable {
    package typealias Element = (key: StoreKey, entry: Store.Entry)

    /// The number of elements that a chunk may have, unless it is the only one and has fewer.
    ///
    /// Without the lower limit, deleting most keys could leave a whole allocation for each other
    /// key.
    static let chunkSizes = 32...128

    /// The chunks in ascending order, of which there is always at least one.
    private(set) var chunks: [[Element]] = [[]]

    package private(set) var count = 0

    package subscript(key: StoreKey) -> Store.Entry? {
        let (chunk, offset) = position(of: key.bytes)
        return entry(for: key, inChunk: chunk, at: offset)
    }

    /// Returns the elements whose keys begin with the prefix, without visiting any others.
    package func elements(withPrefix prefix: StoreKey.Prefix) -> some Sequence<Element> {
        let (chunk, offset) = position(of: prefix.bytes)
        let following = Iterator(chunks: chunks, chunk: chunk, offset: offset)
        return IteratorSequence(following).lazy.prefix { $0.key.bytes.starts(with: prefix.bytes) }
    }

    /// Sets the entry of a key, and returns the entry that it replaces.
    mutating func updateValue(_ new: Store.Entry, forKey key: StoreKey) -> Store.Entry? {
        let (chunk, offset) = endPosition(ifAllPrecede: key) ?? position(of: key.bytes)
        if let old = entry(for: key, inChunk: chunk, at: offset) {
            chunks[chunk][offset].entry = new
            return old
        }
        chunks[chunk].insert((key, new), at: offset)
        count += 1
        splitIfTooLong(chunk)
        return nil
    }

    /// Removes a key, and returns its entry.
    mutating func removeValue(forKey key: StoreKey) -> Store.Entry? {
        let (chunk, offset) = position(of: key.bytes)
        guard let old = entry(for: key, inChunk: chunk, at: offset) else { return nil }
        chunks[chunk].remove(at: offset)
        count -= 1
        mergeIfTooShort(chunk)
        return old
    }

    /// Returns where a key with these bytes is, or would have to be inserted.
    private func position(of bytes: [UInt8]) -> (chunk: Int, offset: Int) {
        let chunk = (0..<chunks.count - 1).endOfPrefix {
            chunks[$0][chunks[$0].count - 1].key.precedes(bytes)
        }
        return (chunk, chunks[chunk].indices.endOfPrefix { chunks[chunk][$0].key.precedes(bytes) })
    }

    /// Returns the position after the last element, if the key belongs there.
    ///
    /// A snapshot is sorted, so this spares its keys the search.
    private func endPosition(ifAllPrecede key: StoreKey) -> (chunk: Int, offset: Int)? {
        let chunk = chunks.count - 1
        guard let last = chunks[chunk].last, last.key < key else { return nil }
        return (chunk, chunks[chunk].count)
    }

    private func entry(for key: StoreKey, inChunk chunk: Int, at offset: Int) -> Store.Entry? {
        guard offset < chunks[chunk].count, chunks[chunk][offset].key == key else { return nil }
        return chunks[chunk][offset].entry
    }

    private mutating func splitIfTooLong(_ chunk: Int) {
        guard chunks[chunk].count > Self.chunkSizes.upperBound else { return }
        let whole = chunks[chunk]
        chunks[chunk] = Array(whole[..<(whole.count / 2)])
        chunks.insert(Array(whole[(whole.count / 2)...]), at: chunk + 1)
    }

    private mutating func mergeIfTooShort(_ chunk: Int) {
        guard chunks[chunk].count < Self.chunkSizes.lowerBound, chunks.count > 1 else { return }
        let first = Swift.min(chunk, chunks.count - 2)
        let second = chunks.remove(at: first + 1)
        chunks[first] += second
        splitIfTooLong(first)
    }
}

extension SortedEntries: Sequence {
    package struct Iterator: IteratorProtocol {
        fileprivate let chunks: [[Element]]
        fileprivate var chunk = 0
        fileprivate var offset = 0

        package mutating func next() -> SortedEntries.Element? {
            if offset == chunks[chunk].count {
                guard chunk + 1 < chunks.count else { return nil }
                chunk += 1
                offset = 0
            }
            defer { offset += 1 }
            return chunks[chunk][offset]
        }
    }

    package func makeIterator() -> Iterator { Iterator(chunks: chunks) }
}

// Where the chunks end depends on the order of past writes, and so differs between equal stores.
extension SortedEntries: Hashable {
    package static func == (one: SortedEntries, other: SortedEntries) -> Bool {
        one.elementsEqual(other) { $0.key == $1.key && $0.entry == $1.entry }
    }

    package func hash(into hasher: inout Hasher) {
        for (key, entry) in self {
            hasher.combine(key)
            hasher.combine(entry)
        }
    }
}

extension Range<Int> {
    /// Returns the first number that fails the test, or the upper bound, by a binary search.
    ///
    /// - Precondition: The numbers that pass the test come before all those that fail it.
    fileprivate func endOfPrefix(passing test: (Int) -> Bool) -> Int {
        var low = lowerBound
        var high = upperBound
        while low < high {
            let middle = (low + high) / 2
            if test(middle) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
