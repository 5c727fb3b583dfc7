import Bastion
import ClusterModel
import CommandLineInterface
import Diagnostics
import FoundationEssentials
import LocalNode
import Operations

/// What the client does itself for `doctor`, `upgrade-check`, `hba set` and `secrets rotate`.
extension ClientPart {
    /// `--pre` asks no daemon; without a daemon the part about this machine still works.
    static let doctor = ClientPart(
        operation: "doctor",
        answer: { input, path, error throws(BastionError) in
            let wanted = try JSONText.decode(DoctorOperation.Input.self, from: input)
            let isAboutOthers = wanted.all == true || wanted.node != nil
            guard let error else {
                return wanted.pre == true && !isAboutOthers ? try await DiagnosisEntry.doctor(wanted, path: path, reason: nil) : nil
            }
            // A monitoring plugin has four answers: what is wrong with the question is UNKNOWN.
            guard wanted.nagios == true || (error.code == .unavailable && !isAboutOthers) else { return nil }
            return try await DiagnosisEntry.doctor(wanted, path: path, reason: error.message)
        },
        exitStatus: { input, status in
            guard input["nagios"] == .bool(true) else { return status }
            return (0...3).contains(status) ? status : 3
        })

    /// The new binary is run here, by the person who names it; the daemon is told what it said.
    /// A daemon of the old version cannot know which defaults change, so the client adds them.
    static let upgradeCheck: ClientPart = {
        var part: ClientPart = ClientPart(
            operation: "upgrade-check",
            prepare: { input, path throws(BastionError) in try await ReleaseFile.upgradeCheckInput(from: input, configuration: path) })
        part.finish = { answer, invoker in
            do throws(BastionError) {
                var report = try JSONText.decode(UpgradeReport.self, from: try answer.get())
                guard ChangedDefaults.concern(report: report) else { return }
                func ask(_ operation: String, _ input: JSONValue = .object([])) async throws(BastionError) -> JSONValue {
                    try await invoker.invoke(
                        OperationCall(operation: operation, input: input, requestID: .random("cli-"), timeout: .seconds(30))
                    ).get()
                }
                report.add(ChangedDefaults(state: try await ask("state.export")).results)
                let security: JSONValue = try await ask(
                    "doctor", .record([("all", .bool(true)), ("categories", .array([.string("security")]))]))
                report.add(CommonSecret.results(report: try JSONText.decode(DoctorReport.self, from: security)))
                let lockouts: LockedOutClients = LockedOutClients(
                    shown: try JSONText.decode(HBAShowOperation.Output.self, from: try await ask("hba.show")),
                    refusals: try JSONText.decode(HBARefusalsOperation.Output.self, from: try await ask("hba.refusals")),
                    diff: try JSONText.decode(HBADiffOperation.Output.self, from: try await ask("hba.diff")))
                report.add(lockouts.results)
                answer.data = try JSONText.value(of: report)
            } catch {
                answer.warnings.append("could not tell which defaults change for this cluster: \(error)")
            }
        }
        return part
    }()

    static let accessRules = ClientPart(
        operation: "hba.set", prepare: { input, _ throws(BastionError) in try AccessRuleInput.readingFiles(of: input) })

    static let rotation: ClientPart = {
        var part: ClientPart = ClientPart(operation: SecretsRotateOperation.definition.name)
        part.finish = { answer, _ in
            do throws(BastionError) {
                var output = try JSONText.decode(SecretsRotateOperation.Output.self, from: try answer.get())
                let changed = try ContextRotation(contexts: ContextFile.path(ProcessInfo.processInfo.environment), rotation: output).apply()
                guard !changed.isEmpty else { return }
                output.summary += "; updated context \(changed.joined(separator: ", "))"
                answer.data = try JSONText.value(of: output)
            } catch {
                answer.warnings.append("the contexts on this machine were not updated: \(error)")
            }
        }
        return part
    }()
}
