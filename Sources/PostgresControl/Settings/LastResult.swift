/// The result of a pure function for its latest input.
final class LastResult<Input: Equatable & Sendable, Output: Sendable>: Sendable {
    private let last: LiveValue<(input: Input, output: Output)?> = LiveValue(nil)

    func value(for input: Input, computing compute: (Input) -> Output) -> Output {
        if let known = last.value, known.input == input { return known.output }
        let output = compute(input)
        last.value = (input, output)
        return output
    }
}
