package campanile

import com.google.gson.JsonObject
import com.google.gson.JsonParser
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import okhttp3.OkHttpClient
import java.io.File
import java.security.KeyStore
import java.security.cert.CertificateFactory
import java.util.Base64
import javax.net.ssl.SSLContext
import javax.net.ssl.TrustManagerFactory
import javax.net.ssl.X509TrustManager

/** The app that `client/phone/acceptance` controls. It uses only the public interface, from one thread. */
fun main() = runBlocking {
    val driver = Driver(this)
    val input = System.`in`.bufferedReader()
    while (true) {
        val line = withContext(Dispatchers.IO) { input.readLine() } ?: break
        launch { driver.answer(JsonParser.parseString(line).asJsonObject) }
    }
    driver.close()
}

private class Driver(private val scope: CoroutineScope) {
    private var opened: ChatClient? = null
    private val chat get() = checkNotNull(opened)
    private val collectors = mutableMapOf<String, Job>()

    suspend fun answer(command: JsonObject) = try {
        write("re" to command["id"], "ok" to command.perform() as? JsonObject)
    } catch (refusal: ChatException) {
        write("re" to command["id"], "error" to refusal.error.name, "message" to refusal.message)
    }

    suspend fun close() {
        opened?.close()
        for (collector in collectors.values.toList()) collector.cancelAndJoin()
    }

    private suspend fun JsonObject.perform(): Any = when (text("do")) {
        "open" -> open()
        "close" -> close()
        "logout" -> chat.logout().also { close() }
        "watch" -> show(text("view"), chat.messages(conversation, thread), ::messages)
        "watch_threads" -> show("threads", chat.threads) { it.items.map(::threadRow) }
        "watch_presence" -> show("presence", chat.presence(text("user"))) { it?.state?.name?.lowercase() }
        "load_earlier" -> chat.loadEarlier(conversation, thread)
        "mark_read" -> chat.markRead(conversation, thread)
        "typing" -> chat.typing(conversation)
        "send" -> chat.send(conversation, text("text"), thread)
        "send_file" -> chat.sendFile(conversation, file.toLocalFile(text("type")).copy(name = text("name")), thread)
        "download" -> chat.download(conversation, seq, file)
        "edit" -> chat.edit(conversation, seq, Body.Text(text("text")))
        "recall" -> chat.recall(conversation, seq)
        "react" -> chat.react(conversation, seq, text("reaction"), on = true)
        "enable_push" -> enablePush(text("token"))
        "decrypt" -> decrypt(getAsJsonObject("keys"), text("sealed"))
        "start_call" -> chat.startCall(text("user"))
        "answer_call" -> chat.answerCall()
        "hang_up" -> chat.hangUp()
        "call_servers" -> jsonOf("urls" to chat.callServers().flatMap { it.urls })
        "send_offer" -> chat.sendCallSignal(PeerSignal.Offer(text("sdp")))
        "request" -> chat.request(getAsJsonObject("frame"))
        else -> error("unknown command: $this")
    }

    private suspend fun JsonObject.open() {
        val options = ChatOptions(
            urls = getAsJsonArray("urls").map { it.asString },
            user = text("user"),
            store = ChatStore(File(text("directory"), "chat.store"), Base64.getDecoder().decode(text("key"))),
            threads = true,
            device = DriverDevice,
            httpClient = { if (has("ca")) trusting(File(text("ca"))) else OkHttpClient() },
            token = { text("token") },
        )
        opened = ChatClient.open(options)
        show("list", chat.conversations) { it.items.map(::row) }
        show("unread", chat.unread) { it.messages }
        show("call", chat.calls) { (it.call?.reason?.name ?: it.call?.status?.name)?.lowercase() }
        show("answer", chat.events) { ((it as? ChatEvent.CallSignal)?.signal as? PeerSignal.Answer)?.sdp }
        chat.connect(Login.Token)
        show("connection", chat.connection, ::connection)
    }

    private suspend fun enablePush(token: String): JsonObject {
        val keys = Notifications.generateKeys()
        chat.setPush(PushTarget(PushCarrier.BACKEND, token, keys.toPushKeys()))
        return jsonOf("p256dh" to keys.p256dh, "auth" to keys.auth, "private" to keys.privateKey)
    }

    private fun <T> show(name: String, view: Flow<T>, describe: (T) -> Any?) {
        collectors[name]?.cancel()
        collectors[name] = scope.launch { view.collect { write("view" to name, "value" to describe(it)) } }
    }
}

private object DriverDevice : DeviceReporter {
    override val packageName = "org.example.driver"
    override val version = "1.2.3"
    override val signature = "ab12"

    override suspend fun read(field: String) = if (field == "model") "Driver 9" else null
}

private fun JsonObject.text(name: String): String = get(name).asString

private val JsonObject.conversation get() = text("conversation")
private val JsonObject.thread get() = get("thread")?.takeUnless { it.isJsonNull }?.asLong
private val JsonObject.seq get() = get("seq").asLong
private val JsonObject.file get() = File(text("path"))

private fun write(vararg fields: Pair<String, Any?>) = System.out.write("${jsonOf(*fields)}\n".toByteArray())

private fun decrypt(saved: JsonObject, sealed: String): JsonObject {
    val keys = NotificationKeys(saved.text("p256dh"), saved.text("auth"), saved.text("private"))
    val content = Notifications.decrypt(keys, sealed)
    return jsonOf("conversation" to content.conversation, "from" to content.from, "text" to content.text)
}

private fun connection(state: Connection) = jsonOf(
    "status" to state.javaClass.simpleName.lowercase(),
    "node" to (state as? Connection.Online)?.node,
    "error" to (state as? Connection.Closed)?.error?.name,
)

private fun row(row: Conversation) = jsonOf(
    "id" to row.id,
    "title" to row.title,
    "unread" to row.unread,
    "peer_read" to row.peerRead,
    "typing" to row.typing,
    "last" to row.lastMessage?.text,
)

private fun threadRow(row: Conversation) =
    jsonOf("conversation" to row.conversation, "thread" to row.thread, "unread" to row.unread)

private fun messages(list: MessageList) =
    jsonOf("has_earlier" to list.hasEarlier, "items" to list.items.filterIsInstance<Message>().map(::message))

private fun message(message: Message) = jsonOf(
    "seq" to message.seq,
    "from" to message.from,
    "text" to message.text,
    "status" to message.status.name.lowercase(),
    "edited" to message.edited,
    "recalled" to (message.recalledBy != null),
    "reactions" to message.reactions.associate { it.reaction to it.count },
    "answers" to message.answers?.count,
)

private fun trusting(authority: File): OkHttpClient {
    val roots = KeyStore.getInstance(KeyStore.getDefaultType()).apply { load(null) }
    val certificate = authority.inputStream().use { CertificateFactory.getInstance("X.509").generateCertificate(it) }
    roots.setCertificateEntry("authority", certificate)
    val trust = TrustManagerFactory.getInstance("PKIX").apply { init(roots) }.trustManagers
    val tls = SSLContext.getInstance("TLS").apply { init(null, trust, null) }
    return OkHttpClient.Builder().sslSocketFactory(tls.socketFactory, trust.single() as X509TrustManager).build()
}
