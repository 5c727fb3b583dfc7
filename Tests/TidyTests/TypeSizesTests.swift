import Testing

@Suite struct TypeSizesTests {
    private func measure(_ files: [String: String]) -> [String: Int] {
        TypeSizes.measure(files.map { SourceFile(path: $0.key, text: $0.value) })
    }

    @Test func `a declaration and its extensions add up within a module, and tests do not count`() {
        let more: String = "extension T: Equatable {\n    func f() {\n    }\n}\n"
        let sizes: [String: Int] = measure([
            "Sources/A/T.swift": "import B\npackage struct T<X>: Sendable {\n    var x: X\n}\nfunc free() {\n}\n",
            "Sources/A/T+More.swift": more, "Sources/B/T+More.swift": more, "Tests/ATests/T.swift": more,
        ])
        #expect(sizes == ["A.T": 7, "B.T": 4])
    }

    @Test func `a nested type is measured on its own, with its extensions`() {
        let text: String = """
            enum Outer {
                private struct Inner {
                    var x: Int
                }
                enum Short { case one }
                case two
            }
            extension Outer.Inner {
            }
            """
        #expect(measure(["Sources/A/X.swift": text]) == ["A.Outer": 3, "A.Outer.Inner": 5, "A.Outer.Short": 1])
    }

    @Test func `comments and blank lines do not count, and braces in texts end nothing`() {
        let text: String = """
            /// struct Comment {
            @MainActor final class C<X>
            where X: Sendable {
                // }

                let text = "}"
                class func f() {}
            }
            """
        #expect(measure(["Sources/A/X.swift": text]) == ["A.C": 5])
    }

    @Test func `a type may reach the limit or its recorded size, and may shrink`() {
        let sizes: [String: Int] = ["A.New": TypeSizes.limit, "A.Same": 900, "A.Smaller": TypeSizes.limit + 1]
        #expect(TypeSizes.violations(sizes: sizes, recorded: ["A.Same": 900, "A.Smaller": 900]).isEmpty)
    }

    @Test func `growth and stale entries fail with their line of the table`() throws {
        let sizes: [String: Int] = ["A.Grown": 901, "A.New": TypeSizes.limit + 1, "A.Small": TypeSizes.limit]
        let found: [String] = TypeSizes.violations(sizes: sizes, recorded: ["A.Gone": 700, "A.Grown": 900, "A.Small": 800])
        try #require(found.count == 4)
        #expect(found[0] == #"A.Gone is gone; remove from TypeSizes.recorded: "A.Gone": 700,"#)
        #expect(found[1].hasPrefix("A.Grown has 901 lines of code, more than 900") && found[1].hasSuffix(#""A.Grown": 901,"#))
        #expect(found[2].hasSuffix("\"A.New\": \(TypeSizes.limit + 1),"))
        #expect(found[3] == #"A.Small is within the limit; remove from TypeSizes.recorded: "A.Small": 800,"#)
    }
}
