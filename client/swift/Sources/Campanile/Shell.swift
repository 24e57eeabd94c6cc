import Foundation

/// Passes inputs to the core, and carries out its effects.
///
/// All state but `lastID` is confined to `queue`. An actor would not keep inputs in order, and must not block.
final class Shell: @unchecked Sendable {
    static let inputsPerStep = 500

    private let queue = DispatchQueue(label: "campanile", qos: .userInitiated)
    private let handle: UInt64
    private let app: AppCallbacks
    private let timer: any DispatchSourceTimer
    private var inputs: [String] = []
    private var receivers: [Int: Receiver] = [:]
    private var lastLists: [Int: any ItemList] = [:]
    private var socket: (id: Int, connection: WebSocket)?
    private var requests: [Int: Task<Void, Never>] = [:]
    private var ending: (any Error)?
    private let idLock = NSLock()
    private var lastID = 0

    init(options: OpenOptions, app: AppCallbacks) throws {
        handle = try Library.open(options)
        self.app = app
        timer = DispatchSource.makeTimerSource(queue: queue)
        timer.setEventHandler { [weak self] in self?.step() }
        timer.activate()
    }

    func subscribe<Value: Decodable & Sendable>(to source: Receiver.Source) -> AsyncThrowingStream<Value, any Error> {
        let policy: AsyncThrowingStream<Value, any Error>.Continuation.BufferingPolicy =
            if case .events = source { .bufferingOldest(Receiver.bufferedEvents) } else { .bufferingNewest(1) }
        let (stream, continuation) = AsyncThrowingStream.makeStream(of: Value.self, bufferingPolicy: policy)
        let id = idLock.withLock {
            lastID += 1
            return lastID
        }
        continuation.onTermination = { _ in self.queue.async { self.remove(id) } }
        queue.async { self.add(Receiver(source, continuation), id: id) }
        return stream
    }

    func post(_ input: Input) {
        // Only commands hold floating-point numbers, which may have no JSON.
        queue.async { try? self.enqueue(input) }
    }

    /// Returns once the core has had all that was posted.
    func catchUp() async {
        await withCheckedContinuation { continuation in
            queue.async {
                self.drain()
                continuation.resume()
            }
        }
    }

    func close() {
        queue.async { [self] in
            // This stores the newest views. No receiver has the id 0.
            try? enqueue(.command(id: 0, command: .disconnect))
            drain()
            release(because: ChatError.closed)
            endReceivers()
        }
    }

    private func add(_ receiver: Receiver, id: Int) {
        if let ending { return receiver.end(because: ending) }
        receivers[id] = receiver
        do {
            switch receiver.source {
            case .command(let command): try enqueue(.command(id: id, command: command))
            case .view(let view): try enqueue(.watch(id: id, view: view, differences: true))
            case .events: break
            }
        } catch {
            receiver.finish(error)
        }
    }

    private func remove(_ id: Int) {
        lastLists[id] = nil
        if case .view = receivers.removeValue(forKey: id)?.source { post(.unwatch(id: id)) }
    }

    private func enqueue(_ input: Input) throws {
        guard ending == nil else { return }
        if case .httpDone(let id, _, _) = input { requests[id] = nil }
        try inputs.append(Library.encode(input))
        // Inputs that are in the queue by now share the step, and with it one write to the disk.
        if inputs.count == 1 { queue.async { self.drain() } }
    }

    private func drain() {
        while ending == nil, !inputs.isEmpty { step() }
    }

    private func step() {
        guard ending == nil else { return }
        let batch = Array(inputs.prefix(Self.inputsPerStep))
        inputs.removeFirst(batch.count)
        do {
            let now = Int(Date().timeIntervalSince1970 * 1000)
            let step = try Library.step(handle, now: now, inputs: batch, types: receivers.mapValues { $0.type })
            timer.schedule(deadline: step.wakeAt.map { .now() + .milliseconds($0 - now) } ?? .distantFuture)
            // This comes first, since an app that hears of the logout may make a new key at once.
            if step.destroysKey {
                release(because: ChatError.loggedOut)
                app.destroyKey?()
            }
            for effect in step.effects { deliver(effect) }
        } catch {
            release(because: error)
        }
        endReceivers()
    }

    private func deliver(_ effect: Step.Effect) {
        switch effect {
        case .answer(let id, .success(let value), let kept): receivers[id]?.yield(whole(value, kept: kept, id: id))
        case .answer(let id, .failure(let error), _): receivers[id]?.finish(error)
        case .action(let action): perform(action)
        case .ignored: break
        }
    }

    /// This comes before a slow loop skips values, since each difference builds on the one before.
    private func whole(_ value: any Sendable, kept: [KeptItems], id: Int) -> any Sendable {
        guard let changed = value as? any ItemList else { return value }
        let list = changed.inserting(kept, of: lastLists[id])
        lastLists[id] = list
        return list
    }

    private func perform(_ effect: ShellEffect) {
        switch effect {
        case .event(let event):
            for receiver in receivers.values {
                if case .events = receiver.source { receiver.yield(event) }
            }
        case .openSocket(let id, let address, let subprotocol):
            guard let url = URL(string: address) else {
                return post(.socketClosed(socket: id, code: 1006, reason: "\(address) is not a URL"))
            }
            guard ending == nil else { return }
            socket?.connection.close()
            socket = (id, WebSocket(id: id, url: url, subprotocol: subprotocol, shell: self))
        case .sendText(let id, let text):
            if socket?.id == id { socket?.connection.send(text) }
        case .closeSocket(let id):
            if socket?.id == id { socket?.connection.close() }
        case .getToken:
            Task { await post(app.fetchToken()) }
        case .describeDevice(let fields):
            Task { await post(app.describeDevice(fields)) }
        case .http(let id, let method, let url, let headers, let body):
            requests[id] = Task {
                await post(HTTP.perform(id: id, method: method, url: url, headers: headers, body: body))
            }
        case .cancelHttp(let id):
            requests[id]?.cancel()
        case .result, .view, .destroyKey, .unrecognized:
            break
        }
    }

    private func release(because error: any Error) {
        guard ending == nil else { return }
        ending = error
        timer.cancel()
        socket?.connection.close()
        socket = nil
        for request in requests.values { request.cancel() }
        Library.close(handle)
    }

    private func endReceivers() {
        guard let ending else { return }
        for receiver in receivers.values { receiver.end(because: ending) }
        receivers = [:]
        lastLists = [:]
    }
}
