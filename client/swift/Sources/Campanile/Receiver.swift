/// The stream of a command, a watch or a loop over the events, without its type.
struct Receiver: Sendable {
    enum Source {
        case command(Command)
        case view(ViewKey)
        case events
    }

    static let bufferedEvents = 10_000

    let source: Source
    let type: any (Decodable & Sendable).Type
    let yield: @Sendable (any Sendable) -> Void
    let finish: @Sendable ((any Error)?) -> Void

    init<Value: Decodable & Sendable>(_ source: Source, _ stream: AsyncThrowingStream<Value, any Error>.Continuation) {
        self.source = source
        type = Value.self
        finish = { stream.finish(throwing: $0) }
        self.yield = { value in
            // `Step` has decoded the value as `type`.
            switch (source, stream.yield(value as! Value)) {
            case (.command, _):
                stream.finish()
            case (.events, .dropped):
                stream.finish(throwing: ChatError("too_slow", "over \(Self.bufferedEvents) events were not read"))
            default:
                break
            }
        }
    }

    /// Commands fail when the chat ends. Loops only do if it has failed.
    func end(because error: any Error) {
        if case .command = source { return finish(error) }
        finish([.closed, .loggedOut].contains(error as? ChatError) ? nil : error)
    }
}
