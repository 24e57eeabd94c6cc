package campanile

/** Describes the app and the device for the service's audit log, at each login. */
interface DeviceReporter {
    val packageName: String
    val version: String

    /** The hash of the app's signing certificate, in hexadecimal. */
    val signature: String?

    /**
     * Returns another device field, such as `model` or `os_version`, or null.
     * It is asked for equipment only if the user has agreed, so read nothing in advance.
     */
    suspend fun read(field: String): String? = null
}

/** A field that cannot be read, as without a permission, is left out and does not prevent the login. */
internal suspend fun DeviceReporter.describe(fields: List<String>): Map<String, String> = buildMap {
    for (field in fields) {
        val value = runCatching {
            when (field) {
                "app_package" -> packageName
                "app_version" -> version
                "app_signature" -> signature
                else -> read(field)
            }
        }
        value.getOrNull()?.let { put(field, it) }
    }
}
