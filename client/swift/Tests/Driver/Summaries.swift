// The views in the form in which the acceptance test compares them.
import Campanile
import Foundation

func json(_ value: String?) -> JSON { value.map(JSON.string) ?? .null }
func json(_ value: Int?) -> JSON { value.map(JSON.int) ?? .null }

extension JSON {
    var text: String { stringValue ?? "" }
    var file: URL { URL(fileURLWithPath: text) }
}

extension Connection {
    var summary: JSON {
        switch self {
        case .connecting: ["status": "connecting"]
        case .online(let online): ["status": "online", "node": .int(online.node)]
        case .recovering(let reason, _): ["status": "recovering", "reason": .string(reason)]
        case .closed(_, let error): ["status": "closed", "error": json(error?.name)]
        case .unrecognized(let fields): .object(fields)
        }
    }
}

extension ChatEvent {
    var answer: String? {
        guard case .callSignal(.answer(let sdp)) = self else { return nil }
        return sdp
    }
}

extension Conversation {
    var summary: JSON {
        [
            "id": .string(id), "title": .string(title), "unread": .int(unread), "peer_read": .int(peerRead),
            "typing": .array(typing.map(JSON.string)), "last": json(lastMessage?.text),
        ]
    }

    var threadSummary: JSON { ["conversation": json(conversation), "thread": json(thread), "unread": .int(unread)] }
}

extension Message {
    var summary: JSON {
        let counts = Dictionary(uniqueKeysWithValues: reactions.map { ($0.reaction, JSON.int($0.count)) })
        return [
            "seq": json(seq), "from": .string(from), "text": .string(text), "status": .string(status.rawValue),
            "edited": .bool(edited), "recalled": .bool(recalledBy != nil), "reactions": .object(counts),
            "answers": json(answers?.count),
        ]
    }
}
