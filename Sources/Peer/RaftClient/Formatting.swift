/// Returns a count followed by the singular or plural of a noun, such as `1 key` or `2 keys`.
package func pluralized(_ count: some BinaryInteger, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
