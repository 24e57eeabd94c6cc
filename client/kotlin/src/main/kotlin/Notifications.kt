package campanile

/** Encrypted notifications (RFC 8291). These functions need neither a client nor its store. */
object Notifications {
    /** Makes new keys. Keep all three strings as safely as the store's key. */
    fun generateKeys(): NotificationKeys = Library.call(jsonOf("type" to "make_push_keys")).toNotificationKeys()

    /** Decrypts the field `campanile` of a notification, or throws a [ChatException] named `undecryptable`. */
    fun decrypt(keys: NotificationKeys, data: String): PushContent {
        val call = jsonOf(
            "type" to "decrypt_push",
            "private_key" to keys.privateKey,
            "auth" to keys.auth,
            "data" to data,
        )
        return Library.call(call).at("notification").toPushContent()
    }
}

/** The part of the keys that the service gets in a [PushTarget]. */
fun NotificationKeys.toPushKeys(): PushKeys = PushKeys(p256dh = p256dh, auth = auth)
