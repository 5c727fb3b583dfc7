import Bastion
import ClusterModel
import CommandLineInterface
import Diagnostics
import LocalNode
import Operations

/// What the client does itself for `doctor`, `upgrade-check` and `hba set`.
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
    static let upgradeCheck = ClientPart(
        operation: "upgrade-check",
        prepare: { input, path throws(BastionError) in try await ReleaseFile.upgradeCheckInput(from: input, configuration: path) })

    static let accessRules = ClientPart(
        operation: "hba.set", prepare: { input, _ throws(BastionError) in try AccessRuleInput.readingFiles(of: input) })
}
