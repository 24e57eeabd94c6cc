/// The values of a view, or the events. Each loop over it watches by itself, until it is left or cancelled.
///
/// A view begins with its present value, and a slow loop skips to the newest one.
/// The sequence ends when the chat is closed, and throws if the chat has failed.
public struct Updates<Element: Sendable>: AsyncSequence, Sendable {
    let start: @Sendable () -> AsyncThrowingStream<Element, any Error>

    public func makeAsyncIterator() -> AsyncThrowingStream<Element, any Error>.Iterator {
        start().makeAsyncIterator()
    }
}
