/// The health check, the hook and the cleanup of a peer that runs as root.
///
/// Suppose that the check is `/srv/app/health`, which came with the application and belongs to its
/// account. An intruder in the application can then edit the check, and so become root.
package struct RootScripts: Sendable {
    /// A file that root would run, and that another user can replace.
    package struct Exposure: Equatable, Sendable {
        /// The path by which the command refers to the file.
        package let file: String
        package let weakness: PathWeakness
    }

    private let commands: [String]
    private var scope = ShellScope()

    /// How far scripts that call other scripts are followed.
    private static let maximumScriptDepth = 4

    /// Describes shell commands that start in a directory, with variables such as `PATH=/bin`.
    package init(_ commands: [String], directory: String, environment: [String]) {
        self.commands = commands
        scope.changeDirectory(to: directory)
        scope.assign(environment)
    }

    /// Returns the first file of these commands that a user other than root can replace.
    package func findExposure() -> Exposure? {
        let files = commands.flatMap {
            ShellAnalysis(
                $0, in: scope, maximumScriptDepth: Self.maximumScriptDepth,
                readFile: ShellAnalysis.makeFileReader()
            ).filesRunAsRoot
        }
        var search = PathWeaknessSearch()
        var seen: Set<String> = []
        for file in files where seen.insert(file).inserted {
            if let weakness = search.weakness(ofPattern: file) {
                return Exposure(file: file, weakness: weakness)
            }
        }
        return nil
    }
}
