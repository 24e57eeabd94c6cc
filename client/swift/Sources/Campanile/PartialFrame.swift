/// Joins the pieces of a JSON object. On Linux, Foundation delivers each read of a WebSocket as a message.
struct PartialFrame {
    private(set) var text = ""
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    /// Returns whether the object is complete.
    mutating func append(_ piece: String) -> Bool {
        text += piece
        for byte in piece.utf8 {
            switch byte {
            case _ where isEscaped: isEscaped = false
            case UInt8(ascii: "\\"): isEscaped = true
            case UInt8(ascii: "\""): isInString.toggle()
            case UInt8(ascii: "{") where !isInString: depth += 1
            case UInt8(ascii: "}") where !isInString: depth -= 1
            default: break
            }
        }
        return depth <= 0 && !text.isEmpty
    }
}
