import Testing

@testable import RaftJSON

@Suite("Writing JSON")
struct JSONTests {
    @Test("quoting a string escapes quotation marks, line breaks and terminal control codes")
    func quotes() {
        #expect("a b ~ ä €".quoted == #""a b ~ ä €""#)
        #expect("\"\\\n\t\r".quoted == #""\"\\\n\t\r""#)
        #expect("\u{0}\u{1B}[1m\u{7F}\u{9B}1m".quoted == #""\u0000\u001b[1m\u007f\u009b1m""#)
        #expect("\u{85}\u{2028}\u{200F}".quoted == #""\u0085\u2028\u200f""#)
    }

    @Test("invisible characters are escaped, as surrogate pairs if they are above U+FFFF")
    func invisible() {
        #expect("a\u{A0}\u{200B}\u{FEFF}\u{AD}".quoted == #""a\u00a0\u200b\ufeff\u00ad""#)
        #expect("\u{E0001}😀\u{3000}\u{2800}".quoted == #""\udb40\udc01😀\u3000\u2800""#)
    }

    @Test("the quick test for common scripts escapes the same characters as Unicode's tables")
    func commonScripts() {
        let wrong = (0x80...0x1_0100 as ClosedRange<UInt32>).compactMap(Unicode.Scalar.init).filter
        {
            String($0).withInvisibleCharactersEscaped.unicodeScalars.elementsEqual([$0])
                != $0.isVisible
        }
        #expect(wrong == [])
    }

    @Test("an escape is written and parsed at every position among letters of other scripts")
    func escapesAmongLetters() throws {
        let letters = "Съешь 今日は good morning 😀 ещё"
        for count in 0...letters.count {
            let (head, tail) = (letters.prefix(count), letters.dropFirst(count))
            let text = "\(head)\"\n\u{200B}\(tail)"
            #expect(text.quoted == #""\#(head)\"\n\u200b\#(tail)""#)
            #expect(try JSONParser.parseValue(Array(text.quoted.utf8)) == .string(text))
            #expect((try? JSONParser.parseValue(Array("\"\(head)\t\(tail)\"".utf8))) == nil)
        }
    }

    @Test(
        "parsing a quoted string gives back the original string",
        arguments: ["", "\u{1F}\"\\/", "𝄞\u{9F}\u{2029}", "\u{10FFFF}\u{E0001}\u{A0}"])
    func roundTrip(_ text: String) throws {
        #expect(try JSONParser.parseValue(Array(text.quoted.utf8)) == .string(text))
    }

    @Test("the JSON writer puts commas only between fields and between list elements")
    func commas() {
        let line = JSONWriter.objectLine { json in
            json.writeList(of: [] as [Int], "a") { _, _ in }
            json.writeList(of: [1, 2], "b") { $1.write(UInt64($0), "n") }
            json.writeObject("c") { _ in }
            json.write([] as [UInt64], "d")
            json.write([3, 4], "e")
            json.write(nil as String?, "f")
            json.write(true, "g")
        }
        #expect(
            line == #"{"a":[],"b":[{"n":1},{"n":2}],"c":{},"d":[],"e":[3,4],"f":null,"g":true}"#
                + "\n")
        #expect(JSONWriter.objectLine { _ in } == "{}\n")
    }

    @Test("a multi-line list keeps its lines as a field of an object")
    func nestedLines() {
        let list = JSONWriter.MultilineArray([1]) { $1.write(UInt64($0), "n") }
        let empty = JSONWriter.MultilineArray([] as [Int]) { _, _ in }
        let object = JSONWriter.objectText { json in
            json.write(list, "a")
            json.write(empty, "b")
        }
        #expect(object == "{\"a\":[\n  {\"n\":1}\n],\"b\":[]}")
        #expect(
            JSONWriter.multilineObject([("a", list), ("\"", empty)])
                == "{\n\"a\": [\n  {\"n\":1}\n],\n\"\\\"\": []\n}\n")
    }

    @Test("a multi-line list is written with one object per line")
    func lines() {
        #expect(JSONWriter.multilineArray([] as [Int]) { _, _ in } == "[]\n")
        #expect(
            JSONWriter.multilineArray([1, 2]) { $1.write(UInt64($0), "n") }
                == "[\n  {\"n\":1},\n  {\"n\":2}\n]\n")
    }
}
