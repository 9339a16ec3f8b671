import Glibc

// These ask the system's name service, which can block for minutes if it uses the network.
extension Account {
    /// Returns a user's name, or its number if it has none.
    package static func name(ofUser id: UInt32) -> String {
        unsafe withBuffer { buffer, size in
            var entry = unsafe passwd()
            var result: UnsafeMutablePointer<passwd>?
            _ = unsafe getpwuid_r(id, &entry, buffer, size, &result)
            return unsafe result == nil ? "the user \(id)" : String(systemString: entry.pw_name)
        }
    }

    /// Returns a group's name, or its number if it has none.
    package static func name(ofGroup id: UInt32) -> String { lookUp(group: id)?.name ?? "\(id)" }

    /// Returns the ids of the users that have a group as their primary or a supplementary group.
    package static func members(ofGroup id: UInt32) -> [UInt32] {
        (lookUp(group: id)?.members ?? []).compactMap(userID) + users(withPrimaryGroup: id)
    }

    /// The C library has only one position in the list of all users.
    private static let enumeration = Locked(())

    private static func users(withPrimaryGroup id: UInt32) -> [UInt32] {
        enumeration.withLock { _ in
            setpwent()
            defer { endpwent() }
            var users: [UInt32] = []
            while let entry = unsafe getpwent()?.pointee {
                if unsafe entry.pw_gid == id { unsafe users.append(entry.pw_uid) }
            }
            return users
        }
    }

    private static func userID(named name: String) -> UInt32? {
        unsafe withBuffer { buffer, size in
            var entry = unsafe passwd()
            var result: UnsafeMutablePointer<passwd>?
            _ = unsafe getpwnam_r(name.systemString, &entry, buffer, size, &result)
            return unsafe result == nil ? nil : entry.pw_uid
        }
    }

    private static func lookUp(group id: UInt32) -> (name: String, members: [String])? {
        unsafe withBuffer { buffer, size in
            var entry = unsafe Glibc.group()
            var result: UnsafeMutablePointer<Glibc.group>?
            _ = unsafe getgrgid_r(id, &entry, buffer, size, &result)
            guard unsafe result != nil else { return nil }
            return unsafe (String(systemString: entry.gr_name), decodeCStringArray(entry.gr_mem))
        }
    }

    /// Lends a buffer and its size, which is enough for a group with tens of thousands of members.
    static func withBuffer<Value>(_ body: (UnsafeMutablePointer<CChar>, Int) -> Value) -> Value {
        let size = 1 << 20
        let buffer = UnsafeMutablePointer<CChar>.allocate(capacity: size)
        defer { unsafe buffer.deallocate() }
        return unsafe body(buffer, size)
    }
}
