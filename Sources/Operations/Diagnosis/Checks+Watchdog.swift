import ClusterModel

/// The device that resets the machine when the guard cannot stop PostgreSQL in time (D8).
extension DiagnosisCheck {
    static let watchdogDevice = DiagnosisCheck(
        "local", "watchdog_device", .warning, needs: .daemon, topics: [.machine],
        asks: "the device of watchdog.mode can be used, and is armed on the primary",
        hint: "load a driver (modprobe softdog where there is no hardware), and let the service user write to the device"
    ) { subject in
        guard let view = subject.view, let name = subject.diagnosis?.node, let node = view.node(named: name) else {
            return .skipped("the node has not reported")
        }
        guard let watchdog = node.watchdog else { return .ok("no watchdog device is configured") }
        if let objection = watchdog.objection(lease: .seconds(view.settings.leaseSeconds)) {
            return .fail(objection, detail: watchdog.isRequired ? "it is required: \(name) cannot be promoted" : nil)
        }
        let limit = DurationValue(.milliseconds(watchdog.limitMilliseconds ?? 0))
        if watchdog.isArmed { return .ok("\(watchdog.device) is armed and resets the machine after \(limit)") }
        return node.role == .primary
            ? .fail("\(watchdog.device) is not armed, and \(name) is the primary")
            : .ok("\(watchdog.device) is armed when this node becomes the primary")
    }
}
