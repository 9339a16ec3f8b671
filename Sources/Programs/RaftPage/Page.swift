internal import RaftAuthentication
internal import CRaftPage
internal import RaftJSON

/// The page that shows elections: one HTML file that needs nothing else, neither a network nor a
/// server.
///
/// Its source are the files in `CRaftPage/Source`, which a browser can open as they are. Here they
/// are put into one, with what is to be shown.
package struct Page: Sendable {
    /// What the page shows, as JSON.
    private let data: String

    /// What it may fetch: nothing, or what comes from where it comes from.
    private let source: String

    /// A page that plays recorded runs.
    ///
    /// - Parameter recordings: The JSON object that the article "Recordings" describes.
    package init(playing recordings: String) { self.init(recordings, fetchingFrom: "'none'") }

    private init(_ data: String, fetchingFrom source: String) {
        self.data = data
        self.source = source
    }

    /// The page that shows a live cluster: it asks for `events` where it comes from.
    package static let live = Page(#"{"live":"events"}"#, fetchingFrom: "'self'")

    /// The content security policy that the page bears, and that a server may send with it.
    ///
    /// It lets this style and this script pass, by their digests, and nothing else.
    package var policy: String {
        "default-src 'none'; script-src \(Source.scripts.asSource); "
            + "style-src \(Source.style.asSource); img-src data:; connect-src \(source); "
            + "base-uri 'none'; form-action 'none'"
    }

    /// The whole file.
    package var html: String {
        let lines = Source.frame.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.compactMap(fill).joined(separator: "\n")
    }

    /// A line of the frame with what it refers to in its place; none for what stands elsewhere.
    private func fill(_ line: Substring) -> String? {
        switch line {
        case #"<meta http-equiv="Content-Security-Policy" content="">"#:
            #"<meta http-equiv="Content-Security-Policy" content="\#(policy)">"#
        case #"<link rel="stylesheet" href="page.css">"#: "<style>\(Source.style)</style>"
        case #"<script type="application/json" id="data"></script>"#:
            #"<script type="application/json" id="data">\#(data.withoutTags)</script>"#
        case #"<script src="start.js"></script>"#: "<script>\(Source.scripts)</script>"
        case let line where line.hasPrefix("<script src="): nil
        default: String(line)
        }
    }
}

/// A page in the same style that shows what the server has written, and reloads every 5 s.
package struct StillPage: Sendable {
    /// Takes the theme that was chosen on a live page, or else the system's.
    private static let script = """
        const dark = matchMedia("(prefers-color-scheme: dark)").matches;
        document.documentElement.dataset.theme = dark ? "dark" : "light";
        try { if (localStorage.theme) document.documentElement.dataset.theme = localStorage.theme; } catch {}
        """

    /// The whole file.
    package let html: String

    /// Makes a page of a title and a body, both in HTML.
    package init(title: String, body: String) {
        html = """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="refresh" content="5">
            <link rel="icon" href="data:,">
            <title>\(title)</title>
            <style>\(Source.style)</style>
            <script>\(Self.script)</script>
            \(body)

            """
    }

    /// The content security policy that a server should send with it.
    package var policy: String {
        "default-src 'none'; script-src \(Self.script.asSource); "
            + "style-src \(Source.style.asSource); img-src data:"
    }
}

/// The files, as they stand in the page.
private enum Source {
    static let files = (0..<page_file_count()).map { place in
        unsafe String(cString: page_file_at(place).text)
    }
    static var frame: String { files[0] }
    static let style = "\n" + files[1]
    static let scripts = "\n" + files[2...].joined(separator: "\n")
}

extension String {
    /// What a content security policy calls a style or a script with this text.
    fileprivate var asSource: String {
        "'sha256-\(Base64.text(of: SHA256.digest(of: Array(utf8)).bytes))'"
    }

    /// JSON in which no tag can begin or end: `<` only stands in strings there, where it may be
    /// escaped.
    fileprivate var withoutTags: String {
        replacing(text: "<", with: "\\u003c")
    }
}
