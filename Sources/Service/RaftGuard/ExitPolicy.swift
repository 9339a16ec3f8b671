/// What a peer does when its service ends by itself.
package enum ExitPolicy: String, Hashable, Sendable, CaseIterable {
    /// Start it again, after a pause that grows from 100 ms to 10 s.
    case restart
    /// Hand the leadership over, and stay away from it for a while.
    case resign
    /// Hand the leadership over, and exit with the command's status.
    case exit
}
