import Foundation

extension NotificationKeys {
    /// Makes new keys. Keep them where the notification extension can read them.
    public static func generate() throws -> NotificationKeys {
        try Library.call(.makePushKeys)
    }

    /// The part that the service gets.
    public var publicKeys: PushKeys { PushKeys(p256dh: p256dh, auth: auth) }

    /// Decrypts the field `campanile` of a notification. It opens no store, so an extension may call it.
    public func decrypt(_ sealed: String) throws -> PushContent {
        let push: DecryptedPush = try Library.call(.decryptPush(privateKey: privateKey, auth: auth, data: sealed))
        return push.notification
    }
}

extension PushTarget {
    /// The target for the device token that Apple gives the app's delegate.
    public static func apns(deviceToken: Data, keys: NotificationKeys?, quiet: QuietHours? = nil) -> PushTarget {
        let token = deviceToken.map { String(format: "%02x", $0) }.joined()
        return PushTarget(carrier: .apns, token: token, keys: keys?.publicKeys, quiet: quiet)
    }
}
