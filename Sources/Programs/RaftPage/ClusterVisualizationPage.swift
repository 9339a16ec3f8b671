internal import RaftAuthentication
internal import CRaftPage
internal import RaftJSON

/// The web page that visualizes a cluster's elections, as a single self-contained HTML file.
///
/// `raftctl serve` uses the page to show a live cluster. `raftsim` writes it to a file together
/// with recorded runs, which a browser can play without a network or a server.
///
/// The sources are the HTML, CSS and JavaScript files in `CRaftPage/Source`, which a browser can
/// also open directly. This type inlines them into one file, and adds the data to display and a
/// content security policy.
package struct ClusterVisualizationPage: Sendable {
    /// The JSON that tells the page what to show.
    private let data: String

    /// The `connect-src` value of the content security policy.
    ///
    /// It is `'self'` for the live page, and `'none'` for a page that plays recordings.
    private let connectSource: String

    private var style = PageSource.style
    private var scripts = PageSource.scripts

    /// Creates a page that plays recorded runs of the simulator.
    ///
    /// - Parameter recordings: The JSON object that the article "Recordings" describes.
    package init(playing recordings: String) { self.init(recordings, fetchingFrom: "'none'") }

    /// Creates a page that another program extends, and that may fetch from that program's server.
    ///
    /// The playground uses this, so that its own files are not compiled into `raftctl`.
    package init(_ data: String, addingStyle extraStyle: String, script extraScript: String) {
        self.init(data, fetchingFrom: "'self'")
        style += extraStyle
        scripts = PageSource.scripts(adding: [extraScript])
    }

    private init(_ data: String, fetchingFrom connectSource: String) {
        self.data = data
        self.connectSource = connectSource
    }

    /// The page that shows a live cluster, using the `events` stream of the server that it was
    /// loaded from.
    package static let live = ClusterVisualizationPage(
        #"{"live":"events"}"#, fetchingFrom: "'self'")

    /// The content security policy that is embedded in the page, and that a server may also send as
    /// a header.
    ///
    /// It allows only the page's own style sheet and script, which it identifies by their digests.
    package var contentSecurityPolicy: String {
        "default-src 'none'; script-src \(scripts.cspHashSource); "
            + "style-src \(style.cspHashSource); img-src data:; connect-src \(connectSource); "
            + "base-uri 'none'; form-action 'none'"
    }

    /// The complete HTML document.
    package var html: String {
        let lines = PageSource.template.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.compactMap(expandTemplateLine).joined(separator: "\n")
    }

    /// Returns the text that replaces one line of the HTML template.
    ///
    /// A line that refers to the security policy, the style sheet or the data gets that content
    /// inlined. The tag for `start.js` is replaced by all scripts together, so the other script
    /// tags are dropped by returning `nil`. Any other line is returned unchanged.
    private func expandTemplateLine(_ line: Substring) -> String? {
        switch line {
        case #"<meta http-equiv="Content-Security-Policy" content="">"#:
            #"<meta http-equiv="Content-Security-Policy" content="\#(contentSecurityPolicy)">"#
        case #"<link rel="stylesheet" href="page.css">"#: "<style>\(style)</style>"
        case #"<script type="application/json" id="data"></script>"#:
            #"<script type="application/json" id="data">\#(data.escapedForScriptElement)</script>"#
        case #"<script src="start.js"></script>"#: "<script>\(scripts)</script>"
        case let line where line.hasPrefix("<script src="): nil
        default: String(line)
        }
    }
}

/// A server-rendered web page that has the same style as ``ClusterVisualizationPage`` and reloads itself every 5 s.
package struct ServerRenderedPage: Sendable {
    /// A script that applies the light or dark theme that the user chose on a live page, or else
    /// the system's theme.
    private static let script = """
        const dark = matchMedia("(prefers-color-scheme: dark)").matches;
        document.documentElement.dataset.theme = dark ? "dark" : "light";
        try { if (localStorage.theme) document.documentElement.dataset.theme = localStorage.theme; } catch {}
        """

    /// The complete HTML document.
    package let html: String

    /// Creates a page from a title and a body, which are inserted as HTML without escaping.
    package init(title: String, body: String) {
        html = """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="refresh" content="5">
            <link rel="icon" href="data:,">
            <title>\(title)</title>
            <style>\(PageSource.style)</style>
            <script>\(Self.script)</script>
            \(body)

            """
    }

    /// The content security policy that a server should send with this page.
    package var contentSecurityPolicy: String {
        "default-src 'none'; script-src \(Self.script.cspHashSource); "
            + "style-src \(PageSource.style.cspHashSource); img-src data:"
    }
}

/// The HTML template, style sheet and scripts of the web page, which are compiled into the program.
private enum PageSource {
    static let files = (0..<page_file_count()).map { index in
        unsafe String(cString: page_file_at(index).text)
    }
    static var template: String { files[0] }
    static let style = "\n" + files[1]
    static let scripts = scripts(adding: [])

    /// Returns all scripts as one text, with the extra ones just before `start.js`, which runs last.
    static func scripts(adding extraScripts: [String]) -> String {
        "\n" + (files[2...].dropLast() + extraScripts + files.suffix(1)).joined(separator: "\n")
    }
}

extension String {
    /// The hash of this inline style or script, in the form that a content security policy uses to
    /// allow it.
    fileprivate var cspHashSource: String {
        "'sha256-\(Base64.encode(SHA256.digest(of: Array(utf8)).bytes))'"
    }

    /// This JSON text with every `<` escaped, so that it cannot open or close an HTML tag inside a
    /// `<script>` element.
    ///
    /// In JSON, `<` only occurs inside strings, where escaping it does not change the value.
    fileprivate var escapedForScriptElement: String {
        replacing(text: "<", with: "\\u003c")
    }
}
