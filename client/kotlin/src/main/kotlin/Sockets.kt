package campanile

import com.google.gson.JsonObject
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import java.util.concurrent.ConcurrentHashMap

private const val NORMAL_CLOSURE = 1000
private const val ABNORMAL_CLOSURE = 1006
private const val CLOSE_TIMEOUT_MS = 1_000L

/** The WebSockets that the library asks for, by its numbers. */
internal class Sockets(
    private val scope: CoroutineScope,
    private val http: Http,
    private val post: suspend (JsonObject) -> Unit,
) {
    private val jobs = ConcurrentHashMap<Long, Job>()
    private val listeners = ConcurrentHashMap<Long, Listener>()

    fun open(effect: ShellEffect.OpenSocket) {
        val id = effect.socket
        val listener = Listener(id)
        listeners[id] = listener
        val job = scope.launch {
            runCatching {
                val request = Request.Builder().url(effect.url).header("Sec-WebSocket-Protocol", effect.protocol)
                val client = http.client
                ensureActive()
                listener.hold(client.newWebSocket(request.build(), listener))
            }.onFailure { post(listener.closed(ABNORMAL_CLOSURE, it.toString())) }
        }
        jobs[id] = job
        job.invokeOnCompletion {
            jobs.remove(id)
            listeners.remove(id)
        }
    }

    fun send(id: Long, text: String) = listeners[id]?.opened?.send(text)

    fun close(id: Long) = jobs[id]?.cancel()

    private inner class Listener(private val id: Long) : WebSocketListener() {
        private val ended = CompletableDeferred<Unit>()

        @Volatile var opened: WebSocket? = null

        /** Keeps the socket until it ends or the coroutine is cancelled. The last frames then get a moment to leave. */
        suspend fun hold(socket: WebSocket) {
            try {
                ended.await()
            } finally {
                if (opened?.close(NORMAL_CLOSURE, null) == true) {
                    withContext(NonCancellable) { withTimeoutOrNull(CLOSE_TIMEOUT_MS) { ended.await() } }
                }
                socket.cancel()
            }
        }

        fun closed(code: Int, reason: String) =
            jsonOf("type" to "socket_closed", "socket" to id, "code" to code, "reason" to reason)

        override fun onOpen(webSocket: WebSocket, response: Response) {
            opened = webSocket
            report(jsonOf("type" to "socket_opened", "socket" to id))
        }

        override fun onMessage(webSocket: WebSocket, text: String) =
            report(jsonOf("type" to "socket_text", "socket" to id, "text" to text))

        override fun onClosing(webSocket: WebSocket, code: Int, reason: String) {
            webSocket.close(NORMAL_CLOSURE, null)
            report(closed(code, reason))
        }

        override fun onClosed(webSocket: WebSocket, code: Int, reason: String) {
            ended.complete(Unit)
        }

        override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?) {
            report(closed(ABNORMAL_CLOSURE, t.toString()))
            ended.complete(Unit)
        }

        /** Blocks OkHttp's reader while the library is behind, so that frames do not pile up in memory. */
        private fun report(input: JsonObject) = runBlocking { post(input) }
    }
}
