final class LoopTimer {
    fileprivate let deadline: Int64
    fileprivate var task: (() -> Void)?

    fileprivate init(deadline: Int64, task: @escaping () -> Void) {
        self.deadline = deadline
        self.task = task
    }

    func cancel() { task = nil }
}

/// A binary heap of timers. A canceled one stays until it reaches the top.
struct TimerQueue {
    private var heap: [LoopTimer] = []

    mutating func add(deadline: Int64, task: @escaping () -> Void) -> LoopTimer {
        let timer: LoopTimer = LoopTimer(deadline: deadline, task: task)
        heap.append(timer)
        var index: Int = heap.count - 1
        while index > 0, heap[(index - 1) / 2].deadline > deadline {
            heap.swapAt(index, (index - 1) / 2)
            index = (index - 1) / 2
        }
        return timer
    }

    mutating func nextDeadline() -> Int64? {
        while let first = heap.first {
            if first.task != nil { return first.deadline }
            _ = takeFirst()
        }
        return nil
    }

    mutating func takeFirst() -> (() -> Void)? {
        guard let first = heap.first else { return nil }
        heap.swapAt(0, heap.count - 1)
        heap.removeLast()
        var index: Int = 0
        while 2 * index + 1 < heap.count {
            var child: Int = 2 * index + 1
            if child + 1 < heap.count, heap[child + 1].deadline < heap[child].deadline { child += 1 }
            guard heap[child].deadline < heap[index].deadline else { break }
            heap.swapAt(index, child)
            index = child
        }
        return exchange(&first.task, with: nil)
    }
}
