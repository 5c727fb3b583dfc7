import ClusterModel
import ConfigFiles
import LocalNode
import Operations
import PostgresControl

/// What `doctor` does on this machine, without a daemon.
package enum DiagnosisEntry {
    /// The part of `doctor` that needs no daemon, as the JSON of its output.
    package static func doctor(_ input: DoctorOperation.Input, path: String, reason: String?) async throws(BastionError) -> JSONValue {
        var diagnosis = await MachineInspection(path: path).diagnosis()
        if let complaint = portComplaint(path) { diagnosis.configuration.errors.append("\(path): error: \(complaint)") }
        // Peer authentication lets only the service user in: for anybody else the answer would mislead.
        if diagnosis.machine.user == diagnosis.machine.serviceUser, let settings = MachineInspection.postgresSettings(path) {
            diagnosis.postgres?.connection = await ConnectionTest.run(
                MachineInspection.connection(settings), within: settings.healthTimeout)
            diagnosis.postgres?.target = settings.connection.description
        }
        return try JSONText.value(of: try DoctorOperation.offline(input, diagnosis, reason: reason))
    }

    private static func portComplaint(_ path: String) -> String? {
        do throws(ConfigurationErrors) {
            return RunningServer.complaint(try ConfigurationFile.load(path: path, tokenFiles: .skip).configuration)
        } catch {
            return nil  // `config.valid` has the errors of the file already.
        }
    }
}
