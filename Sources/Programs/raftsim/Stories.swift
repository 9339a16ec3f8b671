import RaftPOSIX
import RaftPage
import RaftSimulation

extension SimulationOptions {
    /// Writes a web page for each lesson and an index page to a directory.
    ///
    /// The result is `false` if the narration of a lesson does not match its recorded runs.
    func writeLessons(to directory: String) throws -> Bool {
        let lessons = Lesson.all
        try makeDirectories(directory)
        for lesson in lessons {
            try write(
                ClusterVisualizationPage(playing: lesson.json).html,
                to: "\(directory)/\(lesson.name).html")
        }
        try write(indexPage(for: lessons), to: "\(directory)/index.html")
        let errors = lessons.flatMap { lesson in
            lesson.unsupportedClaims.map { "\(lesson.name): \($0)" }
        }
        for error in errors { StandardStream.error.write("raftsim: a lesson is wrong: \(error)\n") }
        return errors.isEmpty
    }

    /// Creates a directory and its missing parents.
    private func makeDirectories(_ path: String) throws {
        for slash in path.indices.dropFirst() where path[slash] == "/" {
            try FileUtilities.makeReadableDirectory(String(path[..<slash]))
        }
        try FileUtilities.makeReadableDirectory(path)
    }

    private func write(_ page: String, to path: String) throws {
        try FileUtilities.write(page, to: path)
        printLine(path)
    }

    private func indexPage(for lessons: [Lesson]) -> String {
        let items = lessons.map { lesson in
            """
            <li><a href="\(lesson.name).html">\(lesson.title)</a><br>
            \(lesson.introduction)</li>
            """
        }
        return """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>Raft, step by step</title>
            <style>
            body { font: 1.1rem/1.5 system-ui, sans-serif; max-width: 40rem; margin: 2rem auto; padding: 0 1rem; }
            li { margin: 0 0 1rem; } li a { font-size: 1.3rem; }
            </style>
            <script>
            // Light or dark as chosen on a lesson's page.
            try { document.documentElement.style.colorScheme = localStorage.getItem("theme") ?? ""; } catch {}
            </script>
            <h1>Raft, step by step</h1>
            <p>Each lesson is a recorded run of the real algorithm. If Raft is new to you, begin with the first two.
            Press Play, or Page Down for one step.</p>
            <ol>
            \(items.joined(separator: "\n"))
            </ol>
            </html>

            """
    }
}
