import Foundation

/// The encrypted file that holds one user's conversations and unsent messages.
public struct Store: Sendable {
    let options: StoreOptions
    let destroyKey: @Sendable () -> Void

    /// - Parameters:
    ///   - file: In a folder that is excluded from backups, and not shared with an extension.
    ///   - key: From ``makeKey()``. Keep it in the Keychain.
    ///   - destroyKey: Called after a logout or an erasure. Delete the key and the ``NotificationKeys`` in it.
    public init(file: URL, key: Data, destroyKey: @escaping @Sendable () -> Void) {
        options = StoreOptions(path: file.path, key: key.base64EncodedString())
        self.destroyKey = destroyKey
    }

    /// With a `logoutKey`, a logout that waits for a network is encrypted. That key is from ``makeKey()`` too, is the
    /// same for all users, and is never destroyed.
    public init(file: URL, key: Data, logoutKey: Data, destroyKey: @escaping @Sendable () -> Void) {
        options = StoreOptions(
            path: file.path, key: key.base64EncodedString(), logoutKey: logoutKey.base64EncodedString())
        self.destroyKey = destroyKey
    }

    /// Returns 32 bytes from the system's secure generator.
    public static func makeKey() -> Data {
        Data((0..<32).map { _ in UInt8.random(in: .min ... .max) })
    }

    /// Deletes a store that is not open, with its unsent messages.
    public static func delete(at file: URL) throws {
        let _: JSON = try Library.call(.deleteStore(path: file.path))
    }
}
