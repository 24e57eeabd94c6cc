import Foundation

extension ChatError: LocalizedError {
    public var errorDescription: String? { message }

    static let closed = ChatError("closed", "the chat is closed")
    static let loggedOut = ChatError("logged_out", "the user is logged out, and the store is deleted")

    init(_ name: String, _ message: String) {
        self.init(name: name, code: 0, message: message)
    }
}

extension Message {
    /// `time` as a date.
    public var date: Date { Date(timeIntervalSince1970: Double(time) / 1000) }
}

extension MessageList {
    /// The items without the changes of the group.
    public var messages: [Message] {
        items.compactMap { if case .message(let message) = $0 { message } else { nil } }
    }
}

extension TimelineItem: Identifiable {
    public var id: String {
        switch self {
        case .message(let message): message.id
        case .change(let change): change.id
        case .unrecognized(let fields): fields["id"]?.stringValue ?? ""
        }
    }
}

// Passwords and keys stay out of the app's logs.

extension Login: CustomStringConvertible {
    public var description: String { "Login" }
}

extension NotificationKeys: CustomStringConvertible {
    public var description: String { "NotificationKeys(p256dh: \(p256dh))" }
}

extension StoreOptions: CustomStringConvertible {
    var description: String { path }
}
