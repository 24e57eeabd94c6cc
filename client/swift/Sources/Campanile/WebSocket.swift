import Foundation

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// One connection, which reports to the shell.
final class WebSocket: Sendable {
    private static let messageBytes = 16 << 20

    private let task: URLSessionWebSocketTask
    private let outgoing = AsyncStream<String>.makeStream()

    private final class Delegate: NoRedirects, URLSessionWebSocketDelegate, @unchecked Sendable {
        let opened: @Sendable () -> Void

        init(opened: @escaping @Sendable () -> Void) { self.opened = opened }

        func urlSession(_ session: URLSession, webSocketTask: URLSessionWebSocketTask, didOpenWithProtocol: String?) {
            opened()
        }

        /// Linux requires this method. `read` reports the close, after the last text.
        func urlSession(
            _ session: URLSession, webSocketTask: URLSessionWebSocketTask,
            didCloseWith: URLSessionWebSocketTask.CloseCode, reason: Data?
        ) {}
    }

    init(id: Int, url: URL, subprotocol: String, shell: Shell) {
        let delegate = Delegate { shell.post(.socketOpened(socket: id)) }
        let session = URLSession(configuration: .ephemeral, delegate: delegate, delegateQueue: nil)
        var request = URLRequest(url: url)
        request.setValue(subprotocol, forHTTPHeaderField: "Sec-WebSocket-Protocol")
        #if canImport(FoundationNetworking)
            // Otherwise Foundation sends `keep-alive`, and the node refuses the handshake.
            request.setValue("Upgrade", forHTTPHeaderField: "Connection")
        #endif
        task = session.webSocketTask(with: request)
        task.maximumMessageSize = Self.messageBytes
        task.resume()
        Task { try await write() }
        Task {
            await read(id: id, shell: shell)
            close()
            session.finishTasksAndInvalidate()
        }
    }

    /// The core's window of requests bounds what waits here.
    func send(_ text: String) {
        outgoing.continuation.yield(text)
    }

    func close() {
        outgoing.continuation.finish()
        task.cancel(with: .normalClosure, reason: nil)
    }

    /// After a failure, `read` or the core's ping ends the connection. Closing here would hide the node's close code.
    private func write() async throws {
        for await text in outgoing.stream { try await task.send(.string(text)) }
    }

    private func read(id: Int, shell: Shell) async {
        do {
            while true {
                for _ in 0..<Shell.inputsPerStep { try await shell.post(.socketText(socket: id, text: receive())) }
                // A slow phone reads more slowly, instead of filling its memory.
                await shell.catchUp()
            }
        } catch {
            let code = task.closeCode.rawValue
            let reason = task.closeReason.map { String(decoding: $0, as: UTF8.self) } ?? error.localizedDescription
            shell.post(.socketClosed(socket: id, code: code == 0 ? 1006 : code, reason: reason))
        }
    }

    private func receive() async throws -> String {
        var frame = PartialFrame()
        while frame.text.utf8.count < Self.messageBytes, case .string(let piece) = try await task.receive() {
            if frame.append(piece) { return frame.text }
        }
        throw URLError(.badServerResponse)
    }
}
