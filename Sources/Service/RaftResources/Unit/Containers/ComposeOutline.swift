/// The settings of the services in Compose files, as far as their indentation shows them.
///
/// This is no parser of YAML. It only has to tell a restart policy that takes effect from one that
/// belongs to another service, to a label, or to a file that a later one overrides.
struct ComposeOutline {
    private struct Setting {
        let service: String
        let key: String
        let value: String
    }

    private let settings: [Setting]

    /// Reads the texts of a project's files, of which a later one overrides an earlier one.
    init(_ texts: [String]) { settings = texts.flatMap(Self.settings(in:)) }

    /// Returns whether Compose gives a restart policy to one of the services that it starts.
    ///
    /// `named` has the services on the command line. If it is empty, Compose starts every service
    /// that has no profile.
    func hasRestartPolicy(startingOnly named: [String]) -> Bool {
        settings.contains { setting in
            let own = settings.filter { $0.service == setting.service }
            let isStarted =
                named.isEmpty
                ? !own.contains { $0.key == "profiles" } : named.contains(setting.service)
            // Any service may override the settings that it takes from an extension.
            let isExtension = setting.service.hasPrefix("x-")
            let last = (isExtension ? settings : own).last { $0.key == "restart" }
            return setting.key == "restart" && isStarted
                && [setting.value, last?.value ?? ""].allSatisfy(DockerCommand.isRestartPolicy)
        }
    }

    private static func settings(in text: String) -> [Setting] {
        var found: [Setting] = []
        var parents: [(indentation: Int, key: String)] = []
        for line in text.split(whereSeparator: \.isNewline) {
            let content = line.prefix { $0 != "#" }
            guard content.contains(where: { $0 == ":" }) else { continue }
            let indentation = content.prefix(while: \.isWhitespace).count
            parents.removeAll { $0.indentation >= indentation }
            // In `web: {image: nginx, restart: always}`, the line itself opens the service.
            let parts = content.split { "{,".contains($0) }.map(words(in:)).filter { !$0.isEmpty }
            var path = parents.map(\.key)
            for words in parts {
                if let service = path.last, path.drop(while: { $0 == "services" }).count == 1 {
                    let value = words.dropFirst().first ?? ""
                    found.append(Setting(service: service, key: words[0], value: value))
                }
                if words.count == 1 { path.append(words[0]) }
            }
            if let key = parts.first?.first { parents.append((indentation, key)) }
        }
        return found
    }

    /// Splits an entry such as `"restart": "always"` into its key and the words of its value.
    static func words(in entry: Substring) -> [String] {
        entry.split { " \t:\"'}".contains($0) }.map(String.init)
    }
}
