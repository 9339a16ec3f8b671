internal import Raft
internal import RaftJSON
internal import RaftPOSIX

/// A container of this machine, as Docker lists it.
struct Container {
    let id: String
    let name: String
    let isRunning: Bool
    private let labels: JSONValue?

    init?(_ entry: JSONValue) {
        // A legacy link adds names such as `/web/db`.
        let names = (entry["Names"]?.elements ?? []).compactMap(\.text)
        guard let id = entry["Id"]?.text,
            let name = names.first(where: { $0.parentDirectory == "/" })
        else { return nil }
        self.id = id
        self.name = name.lastPathComponent
        isRunning = ["running", "paused", "restarting"].contains(entry["State"]?.text)
        labels = entry["Labels"]
    }

    func composeLabel(_ key: String) -> String? { labels?["com.docker.compose.\(key)"]?.text }

    /// Returns whether a word of a command line means this container.
    ///
    /// Docker also accepts any prefix of an id, but then `db` could mean a neighbour's container.
    func isCalled(_ word: String) -> Bool {
        word == name || (word.count >= 12 && id.hasPrefix(word))
    }
}

/// Docker or Podman on this machine, and the requests that `raftd` and `raftctl` send to them.
///
/// Every request blocks until its reply or its deadline.
enum ContainerEngine: String {
    case docker, podman

    /// The values of `DOCKER_HOST` that mean the machine's own daemon.
    static let dockerHosts = ["", "unix:///run/docker.sock", "unix:///var/run/docker.sock"]

    /// What `docker inspect` shows of a container.
    struct Details {
        /// The restart policy, or `nil` if the container has none.
        let restartPolicy: String?
        /// The time of the last start, which sorts like `WallClock.timestamp`.
        let startTime: String

        init(_ reply: JSONValue) {
            let policy = reply["HostConfig"]?["RestartPolicy"]?["Name"]?.text ?? ""
            restartPolicy = DockerCommand.isRestartPolicy(policy) ? policy : nil
            startTime = reply["State"]?["StartedAt"]?.text ?? ""
        }
    }

    /// Whether Docker's daemon runs.
    ///
    /// If an operator has stopped it, a request would make systemd start it again.
    static var isDockerRunning: Bool {
        ["/run/docker.pid", "/var/snap/docker/current/run/docker.pid"]
            .contains(where: FileUtilities.exists)
    }

    /// Returns all containers, including those that are stopped, or `nil` if there is no reply.
    func containers(until deadline: Instant) -> [Container]? {
        request("GET /containers/json?all=1", until: deadline)?.elements.compactMap(Container.init)
    }

    func details(of container: String, until deadline: Instant) -> Details? {
        request("GET /containers/\(container)/json", until: deadline).map(Details.init)
    }

    /// Like `details`, but runs the client, because many machines do not enable Podman's socket.
    func detailsFromClient(of container: String) -> Details? {
        let run = try? CompletedProgram(rawValue, ["container", "inspect", container])
        let reply = try? JSONParser.parseValue(Array((run?.output ?? "").utf8))
        return reply?.elements.first.map(Details.init)
    }

    /// Kills the containers side by side, and waits until they have ended.
    func kill(_ containers: [Container], until deadline: Instant) {
        guard let first = containers.first else { return }
        _ = request("POST /containers/\(first.id)/kill", until: deadline) {
            kill(Array(containers.dropFirst()), until: deadline)
        }
    }

    /// Sends a request, calls `meanwhile`, and returns the body of the reply.
    ///
    /// With HTTP/1.0, the body is not split into chunks, and ends with the connection.
    private func request(_ line: String, until deadline: Instant, meanwhile: () -> Void = {})
        -> JSONValue?
    {
        let path = self == .docker ? "/run/docker.sock" : "/run/podman/podman.sock"
        guard let connection = try? FileDescriptor(connectedTo: path) else { return nil }
        _ = try? connection.write(Array("\(line) HTTP/1.0\r\nHost: localhost\r\n\r\n".utf8)[...])
        meanwhile()
        guard let reply = try? connection.readToEnd(until: deadline) else { return nil }
        let body = String(decoding: reply, as: UTF8.self).parts(separatedBy: "\r\n\r\n").last ?? ""
        return try? JSONParser.parseValue(Array(body.utf8))
    }
}
