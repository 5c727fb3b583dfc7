/// Reads the state of a client's idle session, and decides whether that could move (PX15).
struct SessionReader {
    enum Outcome {
        case read(SessionSnapshot)
        /// With a reason. A lock or a timeout may not be in the way the next time.
        case failed(String)
    }

    let conversation: Conversation
    let statements: StatementWatcher
    let host: LoopSessions
    let database: String
    /// The switchover or forecast for which the sessions of a database share its survey.
    let occasion: String
    /// From before the session's first statement on this server; nil if it could not be read.
    let code: CodeVersion?
    let movedNames: [SettingName]

    func read(then: @escaping (Outcome) -> Void) {
        if let survey = host.surveys.survey(of: database, for: occasion) { return read(survey: survey, isNew: false, then: then) }
        readWithNewSurvey(then: then)
    }

    private func readWithNewSurvey(then: @escaping (Outcome) -> Void) {
        DatabaseSurvey.read(in: conversation) { survey, error in
            guard let survey else { return then(.failed("the objects of its database could not be read (SQLSTATE \(error ?? ""))")) }
            host.surveys.add(survey, of: database, for: occasion)
            read(survey: survey, isNew: true, then: then)
        }
    }

    private func read(survey: DatabaseSurvey, isNew: Bool, then: @escaping (Outcome) -> Void) {
        if let obstacle = survey.obstacle(for: statements.findings) { return then(.read(SessionSnapshot(obstacle: obstacle))) }
        let options: MoveOptions = host.board.policy.settings.moveOptions ?? MoveOptions()
        let names: Set<SettingName> = survey.names.union(statements.findings.changed).union(statements.findings.read)
            .union(host.surroundings.settingNames.names(database: database)).union(movedNames)
            .union(options.customSettings.map { $0.utf8.map(SQLLexer.lowercased) })
        let unlogged: [[UInt8]] = options.ignoresUnloggedTables ? [] : survey.unloggedRelations
        conversation.request(SessionSnapshot.reading(names: names, unloggedRelations: unlogged, since: code)) { answers in
            guard answers.error == nil, var snapshot = SessionSnapshot(names: names, rows: answers.rows.dropLast()),
                let present = CodeVersion(row: answers.rows.last)
            else {
                return then(.failed("its state could not be read (SQLSTATE \(answers.error ?? "XX000"))"))
            }
            // The session may have called a function that is newer than the survey.
            guard present.functions == survey.code?.functions else {
                return isNew ? then(.failed("the functions of its database keep changing")) : readWithNewSurvey(then: then)
            }
            snapshot.reported = statements.reported
            snapshot.obstacle = snapshot.obstacle ?? obstacle(in: present) ?? snapshot.statements.lazy.compactMap(literalObstacle).first
            if snapshot.obstacle == nil { describe(snapshot, then: then) } else { then(.read(snapshot)) }
        }
    }

    private func obstacle(in present: CodeVersion) -> String? {
        guard let code else { return "the functions of its database could not be read at its login" }
        return present.extends(code) ? nil : "it may have used a function, view or policy that has since been changed or dropped"
    }

    /// PostgreSQL turns a literal into a value when it parses the statement, and no description shows that value.
    private func literalObstacle(in statement: SessionSnapshot.Statement) -> String? {
        guard statement.isFromSQL || statements.hasOutdatedLiterals || statements.findings.hasClockLiteral else { return nil }
        let found: SQLFindings = SQLScanner.findings(of: statement.text, source: .statement)
        if found.statementCount > 1 { return "it has sent PREPARE together with other statements" }
        if found.hasClockLiteral { return "a prepared statement has a literal such as 'now'" }
        guard statements.hasOutdatedLiterals, found.hasSettingDependentLiteral else { return nil }
        return "a prepared statement has a literal that may depend on an earlier time zone or date style"
    }

    /// The server checks each statement against the present catalog, as it would for the client's next use of it.
    private func describe(_ read: SessionSnapshot, then: @escaping (Outcome) -> Void) {
        var snapshot: SessionSnapshot = read
        var parse: [UInt8]?
        if case .known(let body) = statements.unnamed { parse = body }
        let groups: [[Message]] = [snapshot.descriptionRequests, parse == nil ? [] : [ExtendedQuery.describe()]].map {
            $0.isEmpty ? [] : ExtendedQuery.transaction($0, after: ExtendedQuery.timeouts)
        }
        conversation.requests(groups) { answers in
            guard answers[0].error == nil, answers[0].descriptions.count == snapshot.statements.count else {
                let error: String = answers[0].error ?? "XX000"
                // 55P03: lock_not_available; 57014: query_canceled.
                if ["55P03", "57014"].contains(error) {
                    return then(.failed("its prepared statements could not be read (SQLSTATE \(error))"))
                }
                return then(.read(SessionSnapshot(obstacle: "a prepared statement no longer fits the schema (SQLSTATE \(error))")))
            }
            for (index, description) in answers[0].descriptions.enumerated() { snapshot.statements[index].description = description }
            if let parse, answers[1].error == nil, let description = answers[1].descriptions.first {
                snapshot.unnamed = SessionSnapshot.Unnamed(parse: parse, description: description)
            }
            then(.read(snapshot))
        }
    }
}

/// The surveys that the sessions of one event loop have made for the latest switchover or forecast.
struct SurveyCache {
    private var occasion: String?
    private var surveys: [String: DatabaseSurvey] = [:]

    func survey(of database: String, for occasion: String) -> DatabaseSurvey? { occasion == self.occasion ? surveys[database] : nil }

    mutating func add(_ survey: DatabaseSurvey, of database: String, for occasion: String) {
        if occasion != self.occasion { (self.occasion, surveys) = (occasion, [:]) }
        surveys[database] = survey
    }
}
