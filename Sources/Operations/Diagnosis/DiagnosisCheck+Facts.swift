import ClusterModel

/// Checks that are judged on the facts of one node.
extension DiagnosisCheck {
    /// A check of one machine, judged on its facts alone.
    static func machine(
        _ category: String, _ name: String, _ severity: Severity, before: Bool = false, topics: Set<DiagnosisTopic> = [.machine],
        asks: String, hint: String? = nil, _ judge: @escaping @Sendable (NodeDiagnosis) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        DiagnosisCheck(category, name, severity, before: before, topics: topics, asks: asks, hint: hint) { subject in
            subject.diagnosis.map(judge) ?? .skipped("the node could not be queried")
        }
    }

    /// The same, skipped when the configuration file cannot be read.
    static func configured(
        _ category: String, _ name: String, _ severity: Severity, before: Bool = false,
        topics: Set<DiagnosisTopic> = [.machine], asks: String, hint: String? = nil,
        _ judge: @escaping @Sendable (NodeDiagnosis) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        machine(category, name, severity, before: before, topics: topics, asks: asks, hint: hint) { facts in
            let configuration = facts.configuration
            guard configuration.isReadable else { return .skipped("\(configuration.path) cannot be read by \(facts.machine.user)") }
            guard !configuration.values.isEmpty || category == "config" else { return .skipped("the configuration is not valid") }
            return judge(facts)
        }
    }

    static func unit(
        _ name: String, _ severity: Severity, asks: String, _ judge: @escaping @Sendable ([String: String]) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        machine("systemd", name, severity, asks: asks) { facts in
            guard facts.systemd.isPresent else { return .skipped("systemd does not run here") }
            guard facts.systemd.unitFile != nil else { return .skipped("there is no unit pgbastion.service") }
            return judge(facts.systemd.service)
        }
    }

    static func octal(_ mode: Int) -> String {
        let text = String(mode & 0o7777, radix: 8)
        return String(repeating: "0", count: max(0, 4 - text.count)) + text
    }

    static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}

extension NodeDiagnosis {
    func directory(_ purpose: String) -> MachineFacts.Directory? { machine.directories.first { $0.purpose == purpose } }
}

extension CrashFacts {
    /// `2026-02-17T02:00:00Z`
    package var time: String { WallTime.adding(Double(seconds), to: "1970-01-01T00:00:00Z") ?? "\(seconds)" }
}
