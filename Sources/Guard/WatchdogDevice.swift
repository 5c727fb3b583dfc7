import CLinux
import ClusterModel
import FailoverCore
import Glibc
import Host

/// One watchdog device as Linux offers it: a file whose opening starts it, every byte feeds it, and a `V` before the close stops it.
/// Source: the kernel's Documentation/watchdog/watchdog-api.rst.
struct WatchdogDevice {
    private static let magicClose = UInt8(ascii: "V")
    private static let food = UInt8(ascii: "1")
    private var device: OpenFile?
    private var descriptor: Int32 { device?.descriptor ?? -1 }

    /// nil: nothing to say.
    mutating func obey(_ order: WatchdogOrder) -> WatchdogAnswer? {
        switch order {
        case .start(let settings): start(settings)
        case .feed(let before):
            SystemClock.now().raw > before.raw || write(WatchdogDevice.food) ? nil : give(up: "could not be fed")
        case .stop: stop()
        }
    }

    private mutating func start(_ settings: WatchdogSettings) -> WatchdogAnswer {
        // One that could not be stopped is still open.
        if device == nil { device = OpenFile(settings.device, flags: O_WRONLY | O_NONBLOCK | O_NOCTTY) }
        guard descriptor >= 0 else {
            return .failed(errno == EBUSY ? "another program has it open" : "could not be opened: \(SystemError.last.text)")
        }
        guard let kind = device?.status?.kind, kind != .file else {
            device = nil
            return .failed("it is an ordinary file")
        }
        let wanted = settings.limitMilliseconds
        let seconds = pgb_watchdog_limit(descriptor, Int32(clamping: wanted / 1000))
        guard seconds >= 0 else { return give(up: "could not be given a time limit") }
        guard write(WatchdogDevice.food) else { return give(up: "could not be fed") }
        return .started(limitMilliseconds: seconds == 0 ? wanted : Int64(seconds) * 1000)
    }

    private mutating func stop() -> WatchdogAnswer {
        guard descriptor >= 0 else { return .stopped }
        // First of all, so that a guard that ends here leaves none behind that runs.
        guard write(WatchdogDevice.magicClose) else { return give(up: "could not be stopped") }
        if pgb_watchdog_disable(descriptor) != 0, errno == EBUSY { return .cannotStop }
        device = nil
        return .stopped
    }

    private func write(_ byte: UInt8) -> Bool {
        var byte = byte
        return Glibc.write(descriptor, &byte, 1) == 1
    }

    /// Closed without the magic byte it goes on: a device that only stumbled still resets the machine, unless it can be opened again.
    private mutating func give(up what: String) -> WatchdogAnswer {
        let reason = "\(what): \(SystemError.last.text)"
        device = nil
        return .failed(reason)
    }
}
