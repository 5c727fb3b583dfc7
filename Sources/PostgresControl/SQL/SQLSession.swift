import CLibPQ
import ClusterModel
import Glibc

/// One libpq connection that opens itself when needed. Every call has a deadline; after a timeout the connection is
/// closed, because its state is unknown.
///
/// Safety: host is a socket directory or an address, so libpq never looks up a name, which would block.
actor SQLSession {
    private let parameters: @Sendable () -> [String: String]
    private let executor: QueueExecutor
    private let databaseChoice: DatabaseChoice
    private var connection: OpaquePointer?
    private var isInTemplate: Bool = false
    private var staysOpen: Bool = false
    /// The `PREPARE` statements that the present connection has run.
    private var preparation: String?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    /// - Parameters:
    ///   - executor: Of the one actor that uses this session; nil: it has a queue of its own.
    ///   - parameters: Asked anew for each connection.
    init(
        label: String, executor: QueueExecutor? = nil, database: DatabaseChoice = .withFallback,
        parameters: @escaping @Sendable () -> [String: String]
    ) {
        databaseChoice = database
        self.parameters = parameters
        self.executor = executor ?? QueueExecutor(label: "pgbastion.sql.\(label)")
    }

    isolated deinit {
        if let connection { PQfinish(connection) }
    }

    /// For statements that depend on each other. A connection to `template1` otherwise ends after each, because it blocks CREATE DATABASE.
    func keepOpen() { staysOpen = true }

    /// Runs one batch of statements in one round trip; one table per statement.
    ///
    /// - Parameter preparation: The `PREPARE` statements that the batch depends on; they run once for each connection.
    func run(_ batch: String, preparation: String? = nil, within timeout: Duration) throws(SQLFailure) -> [SQLTable] {
        let deadline = Deadline.after(timeout)
        let wasOpen = connection != nil
        defer { if isInTemplate, !staysOpen { close() } }
        do {
            return try attempt(batch, preparation: preparation, deadline: deadline)
        } catch {
            // An old connection may have died with a former server; a fresh one decides.
            guard wasOpen, error.kind == .notConnected else { throw error }
            return try attempt(batch, preparation: preparation, deadline: deadline)
        }
    }

    /// The result of the batch's last statement. An error says "could not" followed by `purpose`.
    func query(_ batch: String, purpose: String, within timeout: Duration = .seconds(5)) throws(BastionError) -> SQLTable {
        do {
            return try run(batch, within: timeout).last ?? SQLTable()
        } catch {
            throw error.error("could not \(purpose)")
        }
    }

    /// Runs one statement with `value` as its parameter `$1`. The deadline includes the wait for this session.
    func run(statement: String, value: String, by deadline: Deadline) throws(SQLFailure) -> SQLTable {
        guard !deadline.isOver else { throw SQLFailure(kind: .timedOut, message: "PostgreSQL did not answer in time") }
        let wasOpen: Bool = connection != nil
        defer { if isInTemplate, !staysOpen { close() } }
        do throws(SQLFailure) {
            let open: OpaquePointer = try opened(deadline)
            let isSent: Bool = value.withCString { PQsendQueryParams(open, statement, 1, nil, [$0], nil, nil, 0) == 1 }
            guard isSent else { throw lost(open) }
            return try results(on: open, deadline: deadline).first ?? SQLTable()
        } catch {
            guard wasOpen, connection == nil, error.kind == .notConnected else { throw error }
            return try run(statement: statement, value: value, by: deadline)
        }
    }

    /// The one `bytea` value of a query, in binary form. It fails unless the value has exactly `count` bytes.
    func bytes(of query: String, count: Int, within timeout: Duration) throws(SQLFailure) -> [UInt8] {
        let deadline: Deadline = .after(timeout)
        let open: OpaquePointer = try opened(deadline)
        let statement: String = "SELECT v FROM (\(query)) q (v) WHERE length(v) = \(count)"
        guard PQsendQueryParams(open, statement, 0, nil, nil, nil, nil, 1) == 1 else { throw lost(open) }
        try flush(open, deadline)
        var value: [UInt8]?
        var failure: SQLFailure = SQLFailure(kind: .refused, message: "it does not have the expected size")
        while let result = try nextResult(open, deadline) {
            defer { PQclear(result) }
            if PQresultStatus(result) != PGRES_TUPLES_OK {
                failure = refusal(result)
            } else if PQntuples(result) == 1 {
                value = [UInt8](UnsafeRawBufferPointer(start: PQgetvalue(result, 0, 0), count: count))
            }
        }
        guard let value else { throw failure }
        return value
    }

    /// Sends a statement without waiting for its result. Returns the server process of this session.
    func begin(_ statement: String, within timeout: Duration) throws(SQLFailure) -> Int32 {
        let open = try opened(.after(timeout))
        guard PQsendQuery(open, statement) == 1 else { throw lost(open) }
        try flush(open, .after(timeout))
        return PQbackendPID(open)
    }

    /// Whether the statement sent by `begin` has ended; its result is discarded.
    func hasEnded() throws(SQLFailure) -> Bool {
        guard let open = connection else { return true }
        guard PQconsumeInput(open) == 1 else { throw lost(open) }
        guard PQisBusy(open) == 0 else { return false }
        while let result = PQgetResult(open) { PQclear(result) }
        return true
    }

    /// The SCRAM verifier of a password, so that the password itself never reaches the server.
    func verifier(of password: String, user: String, within timeout: Duration) throws(SQLFailure) -> String {
        let open = try opened(.after(timeout))
        guard let text = PQencryptPasswordConn(open, password, user, "scram-sha-256") else {
            throw SQLFailure(kind: .refused, message: "the password could not be encrypted")
        }
        defer { PQfreemem(text) }
        return String(cString: text)
    }

    func close() {
        guard let open = connection else { return }
        PQfinish(open)
        connection = nil
        preparation = nil
    }

    // MARK: - Connection

    private func attempt(_ batch: String, preparation wanted: String?, deadline: Deadline) throws(SQLFailure) -> [SQLTable] {
        let open: OpaquePointer = try opened(deadline)
        if let wanted, wanted != preparation {
            preparation = nil
            // A failed preparation leaves its earlier statements behind.
            _ = try execute("DEALLOCATE ALL; " + wanted, on: open, deadline: deadline)
            preparation = wanted
        }
        return try execute(batch, on: open, deadline: deadline)
    }

    private func execute(_ batch: String, on open: OpaquePointer, deadline: Deadline) throws(SQLFailure) -> [SQLTable] {
        guard PQsendQuery(open, batch) == 1 else { throw lost(open) }
        return try results(on: open, deadline: deadline)
    }

    private func results(on open: OpaquePointer, deadline: Deadline) throws(SQLFailure) -> [SQLTable] {
        try flush(open, deadline)
        var tables: [SQLTable] = []
        var failure: SQLFailure?
        while let result = try nextResult(open, deadline) {
            defer { PQclear(result) }
            switch PQresultStatus(result) {
            case PGRES_TUPLES_OK, PGRES_COMMAND_OK, PGRES_SINGLE_TUPLE, PGRES_EMPTY_QUERY:
                tables.append(table(of: result))
            default:
                failure = failure ?? refusal(result)
            }
        }
        guard PQstatus(open) == CONNECTION_OK else { throw lost(open, failure) }
        if let failure { throw failure }
        return tables
    }

    private func opened(_ deadline: Deadline) throws(SQLFailure) -> OpaquePointer {
        if let connection {
            if PQstatus(connection) == CONNECTION_OK, PQtransactionStatus(connection) == PQTRANS_IDLE {
                return connection
            }
            close()
        }
        var values: [String: String] = parameters()
        var firstFailure: SQLFailure?
        for attempt in databaseChoice.attempts(for: values["dbname"] ?? DatabaseChoice.standard) {
            values["dbname"] = attempt.database
            do throws(SQLFailure) {
                let open: OpaquePointer = try connect(values, deadline: deadline)
                isInTemplate = attempt.database == DatabaseChoice.template
                guard let condition = attempt.condition else { return open }
                if try execute(condition, on: open, deadline: deadline).first?.value == "t" { return open }
                close()
            } catch {
                guard error.dependsOnDatabase else { throw error }
                firstFailure = firstFailure ?? error
            }
        }
        throw firstFailure ?? SQLFailure(kind: .notConnected, message: "no database accepts the connection")
    }

    private func connect(_ values: [String: String], deadline: Deadline) throws(SQLFailure) -> OpaquePointer {
        guard let started = start(values) else {
            throw SQLFailure(kind: .notConnected, message: "libpq has no memory for a connection")
        }
        connection = started
        pgb_ignore_notices(started)
        // libpq exposes the SQLSTATE of a connection error only in the verbose message.
        _ = PQsetErrorVerbosity(started, PQERRORS_VERBOSE)
        var wanted = PGRES_POLLING_WRITING
        while wanted != PGRES_POLLING_OK {
            guard wanted != PGRES_POLLING_FAILED, PQstatus(started) != CONNECTION_BAD else {
                defer { close() }
                throw SQLFailure(connectionError: String(cString: PQerrorMessage(started)))
            }
            // The socket may change while libpq tries its next address.
            try wait(started, for: wanted == PGRES_POLLING_READING ? Int16(POLLIN) : Int16(POLLOUT), deadline)
            wanted = PQconnectPoll(started)
        }
        _ = PQsetErrorVerbosity(started, PQERRORS_DEFAULT)
        PQsetnonblocking(started, 1)
        return started
    }

    private func start(_ parameters: [String: String]) -> OpaquePointer? {
        let pairs = parameters.sorted { $0.key < $1.key }
        var keys: [UnsafePointer<CChar>?] = pairs.map { UnsafePointer(strdup($0.key)) } + [nil]
        var values: [UnsafePointer<CChar>?] = pairs.map { UnsafePointer(strdup($0.value)) } + [nil]
        defer {
            for text in keys + values { free(UnsafeMutablePointer(mutating: text)) }
        }
        return PQconnectStartParams(&keys, &values, 0)
    }

    private func flush(_ open: OpaquePointer, _ deadline: Deadline) throws(SQLFailure) {
        while true {
            let state = PQflush(open)
            if state == 0 { return }
            guard state == 1 else { throw lost(open) }
            try wait(open, for: Int16(POLLIN | POLLOUT), deadline)
            guard PQconsumeInput(open) == 1 else { throw lost(open) }
        }
    }

    private func nextResult(_ open: OpaquePointer, _ deadline: Deadline) throws(SQLFailure) -> OpaquePointer? {
        while PQisBusy(open) == 1 {
            try wait(open, for: Int16(POLLIN), deadline)
            guard PQconsumeInput(open) == 1 else { throw lost(open) }
        }
        return PQgetResult(open)
    }

    private func wait(_ open: OpaquePointer, for events: Int16, _ deadline: Deadline) throws(SQLFailure) {
        var descriptor = pollfd(fd: PQsocket(open), events: events, revents: 0)
        while true {
            let ready = poll(&descriptor, 1, deadline.remainingMilliseconds)
            if ready > 0 { return }
            if ready < 0 && errno == EINTR { continue }
            close()
            throw SQLFailure(kind: .timedOut, message: "PostgreSQL did not answer in time")
        }
    }

    // MARK: - Results

    private func table(of result: OpaquePointer) -> SQLTable {
        let columns = PQnfields(result)
        return SQLTable(
            rows: (0..<PQntuples(result)).map { row in
                (0..<columns).map { column in
                    PQgetisnull(result, row, column) == 1 ? nil : String(cString: PQgetvalue(result, row, column))
                }
            })
    }

    private func refusal(_ result: OpaquePointer) -> SQLFailure {
        let state = PQresultErrorField(result, PGB_DIAG_SQLSTATE).map { String(cString: $0) }
        let text = PQresultErrorField(result, PGB_DIAG_MESSAGE_PRIMARY).map { String(cString: $0) }
        return SQLFailure(kind: .refused, state: state, message: text ?? "PostgreSQL refused a statement")
    }

    private func lost(_ open: OpaquePointer, _ known: SQLFailure? = nil) -> SQLFailure {
        let lines = String(cString: PQerrorMessage(open)).split(separator: "\n")
        close()
        let text = known?.message ?? lines.last.map { $0.trimmingPrefix { $0 == " " || $0 == "\t" } }.map(String.init)
        return SQLFailure(kind: .notConnected, state: known?.state, message: text ?? "the connection was lost")
    }
}
