import Foundation

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// The requests for files.
enum HTTP {
    /// An ephemeral session writes no cache, in which files would outlive their messages.
    private static let session = URLSession(configuration: .ephemeral, delegate: NoRedirects(), delegateQueue: nil)

    /// Carries out the effect `http`, and returns its answer.
    static func perform(id: Int, method: String, url: String, headers: [String: String], body: String?) async -> Input {
        guard let url = URL(string: url) else { return .httpDone(id: id, status: 0) }
        var request = URLRequest(url: url, cachePolicy: .reloadIgnoringLocalCacheData)
        request.httpMethod = method
        request.allHTTPHeaderFields = headers
        request.httpBody = body.flatMap { Data(base64Encoded: $0) }
        let response = try? await session.data(for: request).1 as? HTTPURLResponse
        return .httpDone(
            id: id, status: response?.statusCode ?? 0, headers: response?.allHeaderFields as? [String: String])
    }

    static func download(_ address: String, to destination: URL) async throws {
        guard let url = URL(string: address) else { throw URLError(.badURL) }
        let (file, response) = try await session.download(from: url)
        defer { try? FileManager.default.removeItem(at: file) }
        let status = (response as? HTTPURLResponse)?.statusCode ?? 0
        guard status == 200 else { throw ChatError("file_refused", "the download got the HTTP status \(status)") }
        try FileManager.default.moveItem(at: file, to: destination)
    }
}

/// Keeps logins and files from going to an address that the app has not named.
class NoRedirects: NSObject, URLSessionTaskDelegate, @unchecked Sendable {
    func urlSession(
        _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse,
        newRequest request: URLRequest, completionHandler: @escaping @Sendable (URLRequest?) -> Void
    ) {
        completionHandler(nil)
    }
}
