package campanile

import okhttp3.OkHttpClient

/** What [ChatClient.open] needs. The client calls the functions in it on background threads. */
class ChatOptions(
    /** `wss://chat.example.org/v1/connect`, of one node or several. The store belongs to the first one. */
    val urls: List<String>,
    val user: String,
    /** Without it, everything stays in memory. */
    val store: ChatStore? = null,
    val app: String = "main",
    /** The address with which the store was made, if that is no longer the first of [urls]. */
    val service: String? = null,
    /** Keeps the answers in threads out of their conversation. */
    val threads: Boolean = false,
    val device: DeviceReporter? = null,
    /** What a list of the user's devices shows. */
    val deviceName: String? = null,
    val platform: String = if (System.getProperty("java.vm.name") == "Dalvik") "android" else "desktop",
    /** For your own proxy or certificates. It is a function so that the stored chat need not wait for TLS to load. */
    val httpClient: () -> OkHttpClient = { OkHttpClient() },
    /** Gets a token for [Login.Token]. After an exception it is called again later; null ends the connection. */
    val token: suspend () -> String? = { null },
) {
    internal fun toJson() = jsonOf(
        "urls" to urls,
        "user" to user,
        "store" to store?.toJson(),
        "app" to app,
        "service" to service,
        "threads" to threads,
        "deviceName" to deviceName,
        "platform" to platform,
    )
}
