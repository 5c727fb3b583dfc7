import ClusterModel

/// D8: a device that resets the machine unless it is fed. It is fed only while the lease lasts longer than the device waits, so the machine
/// has ended before anybody else may be writable, whatever hangs on it: guard, daemon or kernel.
extension GuardCore {
    /// The settings of the daemon that is connected; nil: no device is to be used.
    mutating func useWatchdog(_ settings: WatchdogSettings?) {
        guard let duty = watchdog, duty.isRunning || duty.isAsked else { return watchdog = settings.map(WatchdogDuty.init) }
        watchdog?.isReplaced = duty.settings != settings
        watchdog?.replacement = settings
    }

    mutating func watchdogAnswered(_ answer: WatchdogAnswer, at now: ClockStamp) {
        watchdog?.isAsked = false
        switch answer {
        case .started(let milliseconds):
            watchdog?.limit = .milliseconds(milliseconds)
            watchdog?.failure = nil
            watchdog?.fedAt = now
        case .stopped: replaceWatchdog()
        case .cannotStop:
            guard var duty = watchdog else { return }
            duty.cannotStop = true
            // Due at once.
            duty.fedAt = now.advanced(by: .zero - duty.patience / 4)
            if let next = duty.replacement, next.device == duty.settings.device { (duty.settings, duty.isReplaced) = (next, false) }
            watchdog = duty
        case .failed(let reason):
            watchdog?.failure = reason
            watchdog?.fedAt = nil
            watchdog?.triedAt = now
            replaceWatchdog()
        }
    }

    private mutating func replaceWatchdog() {
        if let duty = watchdog, duty.isReplaced { watchdog = duty.replacement.map(WatchdogDuty.init) }
    }

    /// The end of every step. While something is being killed the device only waits.
    mutating func attendWatchdog(_ out: inout Output) {
        guard let duty = watchdog, !duty.isAsked, status.state != .fencing else { return }
        if let suspension, !hasLeaseToResume(out.now) {
            // LE13: nothing can write any more, so the machine need not be reset.
            if suspension.isConfirmed, duty.isRunning { stopWatchdog(&out) }
            return
        }
        let isAtRest = isAtRest(exits: out.exits)
        guard duty.isRunning else {
            let isUseful = isAtRest || (hasLease && isQuickEnough(duty) && duty.mayBeFed(out.now, until: leaseEnd(out.now)))
            guard isUseful, !isEnding, duty.isTryDue(out.now, underLease: hasLease && !isAtRest) else { return }
            watchdog?.triedAt = out.now
            watchdog?.isAsked = true
            return out.acts.append(.watchdog(.start(duty.settings)))
        }
        // A server that serves on without a lease, as one that is adopted does (AG5), has no end that a device could enforce.
        let isNeeded = hasLease && !isAtRest && !duty.isReplaced && isQuickEnough(duty)
        if !duty.cannotStop, !isNeeded || outlastsLease(duty, out.now) {
            stopWatchdog(&out)
        } else if isFeedingDue(duty, protects: isNeeded, out.now) {
            watchdog?.fedAt = out.now
            out.acts.append(.watchdog(.feed(before: out.now.advanced(by: WatchdogDuty.delay))))
        }
    }

    private mutating func stopWatchdog(_ out: inout Output) {
        watchdog?.fedAt = nil
        watchdog?.isAsked = true
        out.acts.append(.watchdog(.stop))
    }

    /// LE14: the device runs again before the server does, unless it is optional and cannot be used.
    var watchdogPermitsResume: Bool {
        guard let duty = watchdog, !duty.isRunning else { return true }
        return !duty.settings.isRequired && (duty.failure != nil || !isQuickEnough(duty))
    }

    /// Nothing here can write, and nobody may: there is nothing to guard.
    private func isAtRest(exits: Bool) -> Bool {
        guard !status.mayBeWritable else { return false }
        if exits { return status.allProcessesGone }
        return (!hasLease || stopping?.isDrained == true) && (status.allProcessesGone || [.standby, .stopping].contains(status.state))
    }

    private func isQuickEnough(_ duty: WatchdogDuty) -> Bool {
        !hasLease || lease.mode == .sole || WatchdogStatus.fits(duty.patience, lease: lease.duration)
    }

    /// nil: it has none.
    private func leaseEnd(_ now: ClockStamp) -> ClockStamp? { lease.mode == .sole ? nil : deadline(at: now) ?? now }

    /// Fed under an earlier lease, and another one has begun that ends sooner.
    private func outlastsLease(_ duty: WatchdogDuty, _ now: ClockStamp) -> Bool {
        guard hasLease, let reset = duty.resetAt, let end = leaseEnd(now) else { return false }
        return reset.raw > end.raw
    }

    /// - Parameter protects: Else it runs because nothing stops it, and must not reset a machine for nothing.
    private func isFeedingDue(_ duty: WatchdogDuty, protects: Bool, _ now: ClockStamp) -> Bool {
        guard let feedAt = duty.feedAt else { return false }
        guard protects else { return now.raw >= feedAt.raw }
        guard hasLease, duty.mayBeFed(now, until: leaseEnd(now)) else { return false }
        // Once more at the last reading that permits it: then fencing has all the time there is.
        return now.raw >= feedAt.raw || !duty.mayBeFed(now.advanced(by: GuardCore.readingInterval), until: leaseEnd(now))
    }

    /// LE12: what may become shorter while the device runs. One that does not fit any more is stopped.
    func watchdogOutlasts(_ after: GuardCore, _ now: ClockStamp) -> Bool {
        guard let duty = watchdog, !duty.cannotStop, after.isQuickEnough(duty) else { return false }
        return after.outlastsLease(duty, now)
    }

    /// Why nothing may become writable; nil when the device runs or is not needed.
    var refusalWithoutWatchdog: (rule: String, reason: String)? {
        guard let duty = watchdog, duty.settings.isRequired, !duty.isRunning else { return nil }
        let reason = watchdogStatus?.problem ?? "the lease must last longer than its time limit"
        return ("D8", "the watchdog \(duty.settings.device) is required and not armed: \(reason)")
    }

    var watchdogStatus: WatchdogStatus? {
        guard let duty = watchdog else { return nil }
        var status = WatchdogStatus(device: duty.settings.device, isRequired: duty.settings.isRequired)
        status.isArmed = duty.isRunning
        status.limitMilliseconds = duty.limit?.inMilliseconds
        status.problem = duty.failure ?? (isQuickEnough(duty) ? nil : WatchdogStatus.misfit(duty.patience, lease: lease.duration))
        return status
    }

    /// When it has to be fed or tried again.
    func watchdogWake(_ now: ClockStamp) -> ClockStamp? {
        guard let duty = watchdog else { return nil }
        let retry = hasLease ? WatchdogDuty.retryUnderLease : WatchdogDuty.retryInterval
        let next = duty.isRunning ? duty.feedAt : duty.failure.flatMap { _ in duty.triedAt?.advanced(by: retry) }
        return next.flatMap { $0.raw > now.raw ? $0 : nil }
    }

    /// The machine may not outlive the lease while the device counts.
    var brokenWatchdog: String? {
        guard status.mayBeWritable, hasLease, let deadline = status.deadline, let reset = watchdog?.resetAt, watchdog?.cannotStop != true,
            reset.raw > deadline.raw
        else { return nil }
        return "the watchdog would reset the machine after its lease (D8)"
    }
}
