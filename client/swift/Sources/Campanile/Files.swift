import Foundation

extension LocalFile {
    /// Describes a file on the device. `type` is its MIME type.
    public init(at file: URL, type: String, name: String? = nil) throws {
        do {
            let size = try FileHandle(forReadingFrom: file).seekToEnd()
            self.init(path: file.path, size: Int(clamping: size), name: name ?? file.lastPathComponent, type: type)
        } catch {
            throw ChatError("file_unreadable", "\(file.path): \(error.localizedDescription)")
        }
    }
}

extension Chat {
    /// Saves a message's file at `destination`, which must not exist. The copy is not encrypted, and is the app's
    /// to delete.
    public func download(_ message: Message, to destination: URL, thumbnail: Bool = false) async throws {
        guard let seq = message.seq else { throw ChatError("invalid_input", "the message is not sent yet") }
        let address = try await fileAddress(in: message.conversation, seq: seq, thumbnail: thumbnail)
        try await HTTP.download(address, to: destination)
    }
}
