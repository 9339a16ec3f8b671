/// A marker property that makes the compiler pass the enclosing struct by address instead of
/// copying it.
///
/// The compiler copies a large plain struct for many calls, but it does not copy a struct that
/// contains an existential.
package struct PassByAddressMarker: Hashable, Sendable {
    private var unusedExistential: (any Sendable)?

    package init() {}

    package static func == (one: PassByAddressMarker, other: PassByAddressMarker) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}
