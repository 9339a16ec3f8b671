/// Keeps the large struct that has it at its address when that is passed to a function.
///
/// The compiler copies a plain struct for many calls, but not one with an existential.
package struct InPlace: Hashable, Sendable {
    private var nothing: (any Sendable)?

    package init() {}

    package static func == (one: InPlace, other: InPlace) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}
