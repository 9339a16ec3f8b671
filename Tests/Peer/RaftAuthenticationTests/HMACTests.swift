import Testing

@testable import RaftAuthentication
import Raft

@Suite("HMAC-SHA-256")
struct HMACTests {
    /// A test case of RFC 4231.
    struct Case: CustomTestStringConvertible, Sendable {
        let number: Int
        let key: [UInt8]
        let message: [UInt8]
        let code: String
        var testDescription: String { "test case \(number)" }
    }

    @Test(
        "HMAC-SHA-256 produces the expected output for the test cases of RFC 4231",
        arguments: [
            Case(
                number: 1, key: [UInt8](repeating: 0x0b, count: 20),
                message: Array("Hi There".utf8),
                code: "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7"),
            Case(
                number: 2, key: Array("Jefe".utf8),
                message: Array("what do ya want for nothing?".utf8),
                code: "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"),
            Case(
                number: 3, key: [UInt8](repeating: 0xaa, count: 20),
                message: [UInt8](repeating: 0xdd, count: 50),
                code: "773ea91e36800e46854db8ebd09181a72959098b3ef8c122d9635514ced565fe"),
            Case(
                number: 4, key: Array(1...25), message: [UInt8](repeating: 0xcd, count: 50),
                code: "82558a389a443c0ea4cc819899f2083a85f0faa3e578f8077a2e3ff46729665b"),
            Case(
                number: 6, key: [UInt8](repeating: 0xaa, count: 131),
                message: Array("Test Using Larger Than Block-Size Key - Hash Key First".utf8),
                code: "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54"),
            Case(
                number: 7, key: [UInt8](repeating: 0xaa, count: 131),
                message: Array(
                    ("This is a test using a larger than block-size key and a larger than "
                        + "block-size data. The key needs to be hashed before being used by the "
                        + "HMAC algorithm.").utf8),
                code: "9b09ffa71b942fcb27635fbcd5b0e944bfdc63644f0713938a7f51535c3a35e2"),
        ])
    func rfc4231(example: Case) {
        let code = HMAC(key: example.key).authenticationCode(of: example.message)
        #expect("\(code)" == example.code)
    }

    @Test("an HMAC truncated to 128 bits matches test case 5 of RFC 4231")
    func truncation() {
        let message = Array("Test With Truncation".utf8)
        let code = HMAC(key: [UInt8](repeating: 0x0c, count: 20)).authenticationCode(of: message)
        #expect(code.leading128Bits == 0xa3b6_1674_7310_0ee0_6e0c_796c_2955_552b)
    }

    @Test("a key of 64 bytes is used as is, and a longer key is hashed first (RFC 2104 §2)")
    func keyLengths() {
        var generator = SplitMix64(seed: 1)
        let key = generator.bytes(65)
        let message = generator.bytes(10)
        #expect(
            HMAC(key: key).authenticationCode(of: message)
                == HMAC(key: SHA256.digest(of: key).bytes).authenticationCode(of: message))
        let exact = Array(key.dropLast())
        #expect(
            HMAC(key: exact).authenticationCode(of: message)
                != HMAC(key: SHA256.digest(of: exact).bytes).authenticationCode(of: message))
    }
}
