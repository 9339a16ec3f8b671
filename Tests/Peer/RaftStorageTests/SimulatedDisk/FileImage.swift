/// The contents of a simulated file, both as processes see them and as they are stored on the disk.
struct FileImage {
    static let sectorSize = 512

    /// What a process reads.
    private(set) var visible: [UInt8] = []

    /// What is certainly on the disk.
    private(set) var durable: [UInt8] = []

    /// The versions of each changed sector since the last flush, oldest first.
    private var versions: [Int: [[UInt8]]] = [:]

    /// The sizes that the file has had since the last flush.
    private var sizes: [Int] = []

    /// The size that the file has reached through writes.
    ///
    /// As on ZFS, a flush does not save reserved space beyond this size.
    private var writtenSize = 0

    init() {}

    init(_ bytes: [UInt8]) {
        visible = bytes
        durable = bytes
        writtenSize = bytes.count
    }

    mutating func reserve(upTo size: Int) { visible = Self.extended(visible, to: size) }

    mutating func write(_ bytes: [UInt8], at offset: Int) {
        guard !bytes.isEmpty else { return }
        let end = offset + bytes.count
        visible = Self.extended(visible, to: offset).replacing(from: offset, with: bytes)
        writtenSize = max(writtenSize, end)
        touch(offset..<end)
    }

    mutating func truncate(to size: Int) {
        let old = visible.count
        guard size < old else { return }
        visible.removeSubrange(size...)
        writtenSize = size
        touch(size..<old)
    }

    mutating func flush() {
        durable = compose(size: writtenSize) { versions, _ in versions.count - 1 }
        forgetVersions()
    }

    /// Simulates a failed flush: only some of the data reaches the disk, but the kernel marks all
    /// of it as written.
    mutating func failToFlush(_ choices: inout Choices) {
        durable = surviving(&choices)
        forgetVersions()
    }

    /// Simulates a power cut: an arbitrary subset of the unflushed sectors survives.
    mutating func losePower(_ choices: inout Choices) {
        durable = surviving(&choices)
        visible = durable
        writtenSize = durable.count
        forgetVersions()
    }

    private mutating func touch(_ range: Range<Int>) {
        let first = range.lowerBound / Self.sectorSize
        for sector in first...((range.upperBound - 1) / Self.sectorSize) {
            let old = Self.sector(sector, of: durable)
            versions[sector, default: [old]].append(Self.sector(sector, of: visible))
        }
        if sizes.isEmpty { sizes = [durable.count] }
        if sizes.last != writtenSize { sizes.append(writtenSize) }
    }

    private mutating func forgetVersions() {
        versions = [:]
        sizes = []
    }

    private func surviving(_ choices: inout Choices) -> [UInt8] {
        let size = sizes.isEmpty ? durable.count : sizes[choices.choose(of: sizes.count)]
        return compose(size: size) { versions, _ in choices.choose(of: versions.count) }
    }

    /// The bytes on the disk, with one of its versions for each sector that changed.
    private func compose(size: Int, pick: ([[UInt8]], Int) -> Int) -> [UInt8] {
        let sectors = (size + Self.sectorSize - 1) / Self.sectorSize
        var bytes = Self.extended(durable, to: sectors * Self.sectorSize)
        for (sector, versions) in versions.sorted(by: { $0.key < $1.key }) where sector < sectors {
            let version = versions[pick(versions, sector)]
            bytes = bytes.replacing(from: sector * Self.sectorSize, with: version)
        }
        return Array(bytes.prefix(size))
    }

    private static func sector(_ number: Int, of bytes: [UInt8]) -> [UInt8] {
        extended(Array(bytes.dropFirst(number * sectorSize).prefix(sectorSize)), to: sectorSize)
    }

    /// Pads the bytes with zeros to `size`.
    private static func extended(_ bytes: [UInt8], to size: Int) -> [UInt8] {
        size > bytes.count ? bytes + [UInt8](repeating: 0, count: size - bytes.count) : bytes
    }
}

extension [UInt8] {
    /// A copy with `bytes` written at `offset`.
    ///
    /// In debug builds, copying is faster than mutating in place.
    func replacing(from offset: Int, with bytes: [UInt8]) -> [UInt8] {
        Array(self[..<offset]) + bytes + Array(dropFirst(offset + bytes.count))
    }
}
