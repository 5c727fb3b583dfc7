import ClusterModel

/// Canonical JSON knows no floats, and integers within ±(2^53-1) only: whatever is larger or has a fraction is text.
enum CanonicalNumber {
    static let largestInteger: Int64 = (1 << 53) - 1

    static func value<N: FixedWidthInteger>(_ number: N) -> JSONValue {
        guard let small = Int64(exactly: number), small.magnitude <= largestInteger else { return .string(String(number)) }
        return .integer(small)
    }
}
