/// Thrown by the app's `token` closure if asking again would not help. Other errors are retried.
public struct TokenRefusal: Error {
    public let message: String

    public init(_ message: String) { self.message = message }
}

/// What the core asks of the app.
struct AppCallbacks: Sendable {
    let token: (@Sendable () async throws -> String)?
    let device: any DeviceReporter
    let destroyKey: (@Sendable () -> Void)?

    func fetchToken() async -> Input {
        do {
            guard let token else { throw TokenRefusal("the chat was opened without `token`") }
            return try await .token(token())
        } catch let refusal as TokenRefusal {
            return .tokenFailed(message: refusal.message, isFinal: true)
        } catch {
            return .tokenFailed(message: String(describing: error))
        }
    }

    func describeDevice(_ fields: [String]) async -> Input {
        var features: [String: String] = [:]
        for field in fields { features[field] = await device.value(for: field) }
        return .device(features: features)
    }
}
