import Campanile
import Foundation

/// Carries out the commands of client/phone/acceptance.
@main @MainActor
final class Driver {
    private var chat: Chat?
    private var watched: [String: [Message]] = [:]

    private struct Reporter: DeviceReporter {
        let fields = [
            "app_package": "org.example.driver", "app_version": "1.2.3", "app_signature": "ab12", "model": "Driver 9",
        ]

        func value(for field: String) -> String? { fields[field] }
    }

    static func main() async throws {
        let driver = Driver()
        let lines = AsyncStream<String> { continuation in
            Thread.detachNewThread {
                while let line = readLine() { continuation.yield(line) }
                continuation.finish()
            }
        }
        for await line in lines {
            let command = try JSONDecoder().decode(JSON.self, from: Data(line.utf8))
            let task = Task { await driver.answer(command) }
            if command["do"] == "open" { await task.value }
        }
        await driver.chat?.close()
    }

    private func answer(_ command: JSON) async {
        do {
            try await emit(["re": command["id"], "ok": perform(command)])
        } catch {
            let name = (error as? ChatError)?.name ?? "\(error)"
            emit(["re": command["id"], "error": .string(name), "message": .string(error.localizedDescription)])
        }
    }

    private func perform(_ command: JSON) async throws -> JSON {
        switch command["do"].text {
        case "open": try await open(command)
        case "close": await chat?.close()
        case "decrypt":
            let keys = try JSONDecoder().decode(NotificationKeys.self, from: Data(command["keys"].text.utf8))
            let push = try keys.decrypt(command["sealed"].text)
            return ["conversation": json(push.conversation), "from": json(push.from), "text": json(push.text)]
        default: return try await perform(command, in: chat!)
        }
        return .null
    }

    private func open(_ command: JSON) async throws {
        let file = command["directory"].file.appendingPathComponent("chat.store")
        let chat = try await Chat(
            urls: command["urls"].arrayValue!.map { URL(string: $0.text)! }, user: command["user"].text,
            store: Store(file: file, key: Data(base64Encoded: command["key"].text)!, destroyKey: {}),
            threads: true, device: Reporter(), token: { command["token"].text })
        self.chat = chat
        collect("list", chat.conversations) { .array($0.items.map(\.summary)) }
        collect("unread", chat.unread) { .int($0.messages) }
        collect("connection", chat.connection) { $0.summary }
        collect("call", chat.calls) { json($0.call?.reason?.rawValue ?? $0.call?.status.rawValue) }
        collect("answer", chat.events) { json($0.answer) }
        try await chat.connect(.token)
    }

    private func perform(_ command: JSON, in chat: Chat) async throws -> JSON {
        let conversation = command["conversation"].text
        let thread = command["thread"].intValue
        let seq = command["seq"].intValue ?? 0
        switch command["do"].text {
        case "logout": try await chat.logout()
        case "watch":
            collect(command["view"].text, chat.messages(in: conversation, thread: thread)) { list in
                if thread == nil { self.watched[conversation] = list.messages }
                return ["has_earlier": .bool(list.hasEarlier), "items": .array(list.messages.map(\.summary))]
            }
        case "watch_threads": collect("threads", chat.threads) { .array($0.items.map(\.threadSummary)) }
        case "watch_presence":
            collect("presence", chat.presence(user: command["user"].text)) { json($0?.state.rawValue) }
        case "load_earlier": try await chat.loadEarlier(in: conversation, thread: thread)
        case "mark_read": try await chat.markRead(in: conversation, thread: thread)
        case "typing": try await chat.reportTyping(in: conversation)
        case "send": try await chat.send(.text(command["text"].text), to: conversation, thread: thread)
        case "send_file":
            let file = try LocalFile(at: command["path"].file, type: command["type"].text, name: command["name"].text)
            try await chat.sendFile(file, to: conversation, thread: thread)
        case "download":
            try await chat.download(watched[conversation]!.first { $0.seq == seq }!, to: command["path"].file)
        case "edit": try await chat.edit(.text(command["text"].text), in: conversation, seq: seq)
        case "recall": try await chat.recall(in: conversation, seq: seq)
        case "react": try await chat.react(command["reaction"].text, in: conversation, seq: seq, on: true)
        case "enable_push":
            let keys = try NotificationKeys.generate()
            try await chat.setPush(PushTarget(carrier: .backend, token: command["token"].text, keys: keys.publicKeys))
            return try .string(String(decoding: JSONEncoder().encode(keys), as: UTF8.self))
        case "start_call": try await chat.startCall(user: command["user"].text)
        case "answer_call": try await chat.answerCall()
        case "hang_up": try await chat.hangUp()
        case "call_servers":
            let servers = try await chat.callServers()
            return ["urls": .array(servers.flatMap(\.urls).map(JSON.string))]
        case "send_offer": try await chat.sendCallSignal(.offer(sdp: command["sdp"].text))
        case "request": return try await chat.request(command["frame"])
        default: fatalError("unknown command: \(command)")
        }
        return .null
    }

    private func collect<Value>(_ name: String, _ view: Updates<Value>, summary: @escaping @MainActor (Value) -> JSON) {
        Task {
            do {
                for try await value in view { emit(["view": .string(name), "value": summary(value)]) }
            } catch {
                fatalError("the view \(name) failed: \(error)")
            }
        }
    }

    private func emit(_ line: JSON) {
        FileHandle.standardOutput.write(try! JSONEncoder().encode(line) + Data("\n".utf8))
    }
}
