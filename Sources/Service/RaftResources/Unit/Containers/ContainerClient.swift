/// Recognizes the processes that stand in for a container in a unit's control group.
///
/// The container itself runs in another control group, so killing them does not end it.
enum ContainerClient {
    /// The clients of Docker and Podman, and `conmon`, which watches a container for Podman.
    ///
    /// The kernel truncates a name to 15 bytes. Matching the prefix `docker` would be wrong,
    /// because `docker-registry` and `docker-entrypoint.sh` are servers.
    private static let clients = [
        "docker", "docker-compose", "docker-buildx", "docker-credenti", "podman", "conmon",
    ]

    /// The programs that Podman runs to create a container, and for its files and its network.
    private static let helpers = [
        "runc", "crun", "fuse-overlayfs", "netavark", "aardvark-dns", "slirp4netns", "pasta",
        "pasta.avx2", "rootlessport", "rootlessport-ch",
    ]

    static func isAmong(_ names: [String]) -> Bool { names.contains(where: clients.contains) }

    /// Returns whether these processes include a client, and do no work of their own.
    static func isAlone(among names: [String]) -> Bool {
        isAmong(names) && names.allSatisfy { clients.contains($0) || helpers.contains($0) }
    }
}
