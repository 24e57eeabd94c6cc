import Foundation

/// One user's chat. Keep it for as long as the user is logged in: it closes when it is released.
///
/// A conversation is named by its id, or as `u:bob` for the private one with a user.
/// Commands begin on the main actor, so they keep the order of the user's taps. Their work is done elsewhere.
public final class Chat: Sendable {
    public let user: String
    private let shell: Shell

    /// Opens the store. Its views can be read at once, and ``connect(_:)`` goes online.
    /// - Parameters:
    ///   - urls: Such as `wss://chat.example.org/v1/connect`. The store belongs to the first one.
    ///   - user: The user's id.
    ///   - app: The app's id.
    ///   - store: With `nil`, everything stays in memory.
    ///   - service: The former first address, if an update of the app has changed `urls`.
    ///   - threads: Whether answers in threads are kept out of their conversation.
    ///   - platform: What a list of devices shows, with `deviceName`.
    ///   - deviceName: A name that the user knows the device by.
    ///   - device: Describes the app and the device at each login.
    ///   - token: Fetches a token from the app's backend, for `connect(.token)`.
    /// - Throws: A ``ChatError`` such as `wrong_key`. The store then stays as it is.
    public init(
        urls: [URL], user: String, app: String = "main", store: Store?, service: URL? = nil, threads: Bool = false,
        platform: String = "ios", deviceName: String? = nil, device: any DeviceReporter = BundleReporter(),
        token: (@Sendable () async throws -> String)? = nil
    ) async throws {
        let options = OpenOptions(
            urls: urls.map(\.absoluteString), user: user, platform: platform, service: service?.absoluteString,
            app: app, store: store?.options,
            deviceName: deviceName, threads: threads)
        let callbacks = AppCallbacks(token: token, device: device, destroyKey: store?.destroyKey)
        self.user = user
        shell = try await withCheckedThrowingContinuation { continuation in
            DispatchQueue.global(qos: .userInitiated).async {
                continuation.resume(with: Result { try Shell(options: options, app: callbacks) })
            }
        }
    }

    deinit { shell.close() }

    /// Disconnects and releases the store. Unsent messages stay in it.
    public func close() async {
        shell.close()
        await shell.catchUp()
    }

    /// What happens from the start of the loop on. A loop that is 10,000 events behind throws `too_slow`.
    public var events: Updates<ChatEvent> {
        Updates { self.shell.subscribe(to: .events) }
    }

    func watch<Value: Decodable & Sendable>(_ view: ViewKey) -> Updates<Value> {
        Updates { self.shell.subscribe(to: .view(view)) }
    }

    @MainActor
    func run<Value: Decodable & Sendable>(_ command: Command) async throws -> Value {
        try Task.checkCancellation()
        let results: AsyncThrowingStream<Value, any Error> = shell.subscribe(to: .command(command))
        defer { withExtendedLifetime(self) {} }
        let result: @Sendable () async throws -> Value = {
            for try await value in results { return value }
            throw CancellationError()
        }
        switch command {
        case .send, .sendFile, .resend:
            // Cancelling would report a failure for a message that is sent all the same.
            return try await Task(operation: result).value
        default:
            return try await result()
        }
    }
}
