import Campanile
import XCTest

/// What is particular to Swift: tasks, cancellation and lifetimes. These chats open no socket.
final class ChatTests: XCTestCase {
    private func open(store: Store? = nil) async throws -> Chat {
        try await Chat(urls: [URL(string: "ws://127.0.0.1/v1/connect")!], user: "alice", store: store)
    }

    private func texts(of chat: Chat) async throws -> [String]? {
        try await chat.messages(in: "u:bob").first { _ in true }?.messages.map(\.text)
    }

    private func assertFails(_ name: String, line: UInt = #line, _ action: () async throws -> Void) async {
        do {
            try await action()
            XCTFail("it succeeded", line: line)
        } catch {
            XCTAssertEqual((error as? ChatError)?.name ?? "\(type(of: error))", name, line: line)
        }
    }

    func testTasksOfTheMainActorSendInOrder() async throws {
        let chat = try await open()
        let sent = (0..<50).map { "\($0) \0 👩‍👩‍👧 \"\\" }
        let tasks = await MainActor.run { sent.map { text in Task { try await chat.send(.text(text), to: "u:bob") } } }
        for task in tasks { _ = try await task.value }
        let shown = try await texts(of: chat)
        XCTAssertEqual(shown, sent)
    }

    func testBadInputFailsAlone() async throws {
        let chat = try await open()
        await assertFails("invalid_input") { try await chat.send(.location(latitude: .nan, longitude: 0), to: "u:bob") }
        await assertFails("invalid_input") { try await chat.recall(in: "u:bob", seq: -1) }
        await assertFails("invalid_input") { _ = try await chat.messages(in: "bob").first { _ in true } }
        try await chat.send(.text("Hello"), to: "u:bob")
    }

    func testCancellingAWaitKeepsTheMessage() async throws {
        let chat = try await open()
        let id = try await chat.send(.text("Hello"), to: "u:bob")
        let wait = Task { @MainActor in try await chat.waitUntilSent(id) }
        await MainActor.run { wait.cancel() }
        await assertFails("CancellationError") { _ = try await wait.value }
        let shown = try await texts(of: chat)
        XCTAssertEqual(shown, ["Hello"])
    }

    func testClosingFailsCommands() async throws {
        let chat = try await open()
        let id = try await chat.send(.text("Hello"), to: "u:bob")
        let wait = Task { @MainActor in try await chat.waitUntilSent(id) }
        await chat.close()
        await assertFails("closed") { _ = try await wait.value }
        await assertFails("closed") { try await chat.send(.text("Late"), to: "u:bob") }
    }

    func testReleasingAChatEndsItsLoops() async throws {
        var events = try await open().events.makeAsyncIterator()
        let event = try await events.next()
        XCTAssertNil(event)
    }

    func testTheKeyIsDestroyedBeforeLogoutReturns() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        let keyFile = file.appendingPathExtension("key")
        let key = Store.makeKey()
        try key.write(to: keyFile)
        let chat = try await open(
            store: Store(file: file, key: key) { try? FileManager.default.removeItem(at: keyFile) })
        await assertFails("store_in_use") { try Store.delete(at: file) }
        try await chat.logout()
        XCTAssertEqual([file, keyFile].filter { FileManager.default.fileExists(atPath: $0.path) }, [])
        await assertFails("logged_out") { try await chat.connect() }
    }
}
