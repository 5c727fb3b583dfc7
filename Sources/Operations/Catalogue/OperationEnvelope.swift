import ClusterModel

/// The one JSON document of every operation, on success and on failure: made here, or read from a daemon.
package struct OperationEnvelope: Sendable {
    package static let formatVersion = "1.0"

    /// Names sorted. One that was read keeps the members this release does not know.
    package private(set) var value: JSONValue

    /// An answer that knows neither cluster nor node: of this machine, or of a client that reached nobody.
    package init(
        kind: String, capturedAt: String, requestID: RequestID, data: JSONValue? = nil, warnings: [String] = [],
        error: BastionError? = nil
    ) {
        value = .record([
            ("captured_at", .string(capturedAt)), ("cluster", .null), ("data", .null), ("error", .null),
            ("format_version", .string(OperationEnvelope.formatVersion)), ("kind", .string(kind)), ("node", .null), ("ok", .bool(true)),
            ("request_id", .string(requestID.rawValue)), ("stale_seconds", .number("0")), ("warnings", .array([])),
        ])
        self.data = data
        self.warnings = warnings
        self.error = error
    }

    package init(kind: String, view: ClusterView, requestID: RequestID) {
        self.init(kind: kind, heading: EnvelopeHeading(view), requestID: requestID)
    }

    package init(kind: String, heading: EnvelopeHeading, requestID: RequestID) {
        self.init(kind: kind, capturedAt: heading.capturedAt, requestID: requestID)
        value.setMember("cluster", .record([("id", .optional(heading.clusterID?.short)), ("name", .string(heading.clusterName))]))
        value.setMember("node", .string(heading.node.rawValue))
        value.setMember("stale_seconds", .decimal(heading.staleSeconds))
        if heading.staleSeconds > 0 {
            warnings = ["no contact with a Raft leader for \(DecimalText.age(heading.staleSeconds)); this may be out of date"]
        }
    }

    /// Reads an envelope somebody else wrote; unknown fields are kept, an unknown major version is refused.
    package init(parsing bytes: [UInt8]) throws(BastionError) {
        do {
            value = try JSONParser.parse(bytes)
        } catch {
            throw BastionError(.unavailable, "the daemon's answer is not JSON", detail: error.message)
        }
        guard let version = value["format_version"]?.string, value["kind"]?.string != nil else {
            throw BastionError(.unavailable, "the daemon's answer is not an operation's envelope")
        }
        guard version.split(separator: ".").first == "1" else {
            throw BastionError(
                .unavailable, "the daemon's answer has format version \"\(version)\", this client reads 1.x",
                hint: "use the pgbastion of the daemon's version")
        }
    }

    /// One line with a newline at its end.
    package var bytes: [UInt8] { value.bytes + [0x0A] }
    package var json: String { String(decoding: value.bytes, as: UTF8.self) }

    package var kind: String { value["kind"]?.string ?? "" }
    package var clusterName: String? { value["cluster"]?["name"]?.string }
    package var requestID: String { value["request_id"]?.string ?? "" }

    /// nil when there are none: of a failure.
    package var data: JSONValue? {
        get { value["data"].flatMap { $0.isNull ? nil : $0 } }
        set { value.setMember("data", newValue ?? .null) }
    }

    /// Its data, or the error that it carries.
    package func get() throws(BastionError) -> JSONValue {
        if let error { throw error }
        return data ?? .object([])
    }

    package var warnings: [String] {
        get { value["warnings"]?.elements?.compactMap(\.string) ?? [] }
        set { value.setMember("warnings", .array(newValue.map { .string($0) })) }
    }

    /// nil when the operation succeeded.
    package var error: BastionError? {
        get { value["error"].flatMap(ErrorDocument.error) }
        set {
            value.setMember("error", newValue.map { ErrorDocument.object($0, requestID: requestID) } ?? .null)
            value.setMember("ok", .bool(newValue == nil))
        }
    }

    /// What the daemon says decides, so that a newer daemon's codes keep their status; 0 without an error.
    package var exitStatus: Int32 {
        guard let error else { return 0 }
        let told = value["error"]?["exit"]?.integer.flatMap { Int32(exactly: $0) }
        return told.flatMap { (1...255).contains($0) ? $0 : nil } ?? error.code.exitStatus
    }
}

/// `BastionError` as JSON: `error` of the envelope, and the fields of an HTTP error body (H06).
package enum ErrorDocument {
    package static func members(_ error: BastionError, requestID: String) -> [JSONValue.Member] {
        [
            .init(name: "checks", value: .array(error.checks.map(check))),
            .init(name: "code", value: .string(error.code.rawValue)),
            .init(name: "detail", value: .optional(error.detail)),
            .init(name: "exit", value: .number("\(error.code.exitStatus)")),
            .init(name: "hint", value: .optional(error.hint)),
            .init(name: "operation_id", value: .optional(error.operationID)),
            .init(name: "request_id", value: .string(requestID)),
        ]
    }

    static func object(_ error: BastionError, requestID: String) -> JSONValue {
        let more: [JSONValue.Member] = [
            .init(name: "message", value: .string(error.message)),
            .init(name: "retryable", value: .bool(error.code.isRetryable)),
            .init(name: "docs", value: .string("pgbastion-errors(7)#\(error.code.rawValue)")),
        ]
        return .object((members(error, requestID: requestID) + more).sorted { $0.name < $1.name })
    }

    /// nil for `null` and for what is no error object. An unknown code is read as `failed`.
    package static func error(_ value: JSONValue) -> BastionError? {
        guard value.members != nil else { return nil }
        let code = value["code"]?.string.flatMap(ErrorCode.init(rawValue:)) ?? .failed
        // The envelope says `message`, an HTTP error body says `error`.
        let message = value["message"]?.string ?? value["error"]?.string ?? "the daemon reported an error"
        return BastionError(
            code, message, detail: value["detail"]?.string, hint: value["hint"]?.string,
            checks: value["checks"]?.elements?.map(failedCheck) ?? [], operationID: value["operation_id"]?.string)
    }

    private static func check(_ check: FailedCheck) -> JSONValue {
        .record([
            ("actual", .optional(check.actual)), ("expected", .optional(check.expected)), ("id", .string(check.id)),
            ("overridable", .bool(check.overridable)), ("path", .optional(check.path)), ("status", .string(check.status)),
        ])
    }

    private static func failedCheck(_ value: JSONValue) -> FailedCheck {
        FailedCheck(
            id: value["id"]?.string ?? "unknown", status: value["status"]?.string ?? "fail",
            path: value["path"]?.string, actual: value["actual"]?.string, expected: value["expected"]?.string,
            overridable: value["overridable"] == .bool(true))
    }
}
