import RaftPOSIX

/// All files and directories of a simulated disk, by number; the root has number 0.
///
/// As on many machines, the root is a read-only image that cannot be flushed. `/var` is a writable
/// disk and the working directory.
struct DiskImage {
    static let root = 0
    private static let workingDirectory = 1

    var files: [Int: FileImage] = [:]
    var directories = [
        root: DirectoryImage(holding: ["var": workingDirectory]),
        workingDirectory: DirectoryImage(),
    ]
    private var lastNumber = workingDirectory

    /// The number of the file or directory at this path.
    func find(_ path: String) -> Int? {
        var number: Int? = path.hasPrefix("/") ? Self.root : Self.workingDirectory
        for name in path.split(separator: "/") where name != "." {
            number = number.flatMap { directories[$0]?.visible[String(name)] }
        }
        return number
    }

    /// What a process reads in the file at this path.
    func contents(of path: String) -> [UInt8]? {
        find(path).flatMap { files[$0]?.visible }
    }

    func status(of number: Int) -> FileStatus {
        FileStatus(
            id: [UInt64(number)], size: files[number]?.visible.count ?? 0,
            isLinked: directories.values.contains { $0.visible.values.contains(number) })
    }

    /// Puts a file on the disk as if it had always been like this.
    mutating func replace(_ path: String, with bytes: [UInt8]) {
        if let number = find(path) { files[number] = FileImage(bytes) }
    }

    /// Takes a file off the disk as if it had never been there.
    mutating func remove(_ name: String, from directory: String) {
        if let number = find(directory) { directories[number]?.forget(name) }
    }

    mutating func makeDirectory(_ name: String, in parent: Int) {
        lastNumber += 1
        directories[lastNumber] = DirectoryImage()
        directories[parent]?.bind(name, to: lastNumber)
    }

    mutating func makeFile(_ name: String, in parent: Int) -> Int {
        lastNumber += 1
        files[lastNumber] = FileImage()
        directories[parent]?.bind(name, to: lastNumber)
        return lastNumber
    }

    /// Simulates a power cut: an arbitrary subset of the unflushed data survives.
    func afterPowerLoss(_ choices: inout Choices) -> DiskImage {
        var image = self
        for number in directories.keys.sorted() { image.directories[number]?.losePower(&choices) }
        for number in files.keys.sorted() { image.files[number]?.losePower(&choices) }
        return image
    }
}

/// The entries of a simulated directory, both as processes see them and as they are stored on the
/// disk.
struct DirectoryImage {
    /// A created or renamed entry.
    private struct Change {
        let name: String
        let number: Int
        let oldName: String?

        func apply(to names: inout [String: Int]) {
            if let oldName { names[oldName] = nil }
            names[name] = number
        }
    }

    private(set) var visible: [String: Int]
    private var durable: [String: Int]
    private var changes: [Change] = []

    init(holding names: [String: Int] = [:]) {
        visible = names
        durable = names
    }

    mutating func bind(_ name: String, to number: Int, insteadOf oldName: String? = nil) {
        let change = Change(name: name, number: number, oldName: oldName)
        change.apply(to: &visible)
        changes.append(change)
    }

    mutating func forget(_ name: String) {
        visible[name] = nil
        durable[name] = nil
    }

    mutating func flush() {
        for change in changes { change.apply(to: &durable) }
        changes = []
    }

    /// Simulates a power cut: an arbitrary subset of the unflushed changes survives.
    ///
    /// A failed flush changes nothing. Names are in the file system's journal, which halts on a
    /// write error instead of silently dropping a change.
    mutating func losePower(_ choices: inout Choices) {
        for change in changes where choices.choose(of: 2) == 1 { change.apply(to: &durable) }
        changes = []
        visible = durable
    }
}
