package campanile

import com.google.gson.JsonArray
import com.google.gson.JsonElement
import com.google.gson.JsonNull
import com.google.gson.JsonObject
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.cancel
import kotlinx.coroutines.channels.BufferOverflow
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.channels.ClosedSendChannelException
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableSharedFlow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.conflate
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.atomic.AtomicLong

private const val INPUTS_PER_STEP = 500
private const val BUFFERED_EVENTS = 1_000
private const val CONNECTION_WATCH = 1L

/** Passes inputs to the library and carries out its effects, in one coroutine. The library makes all decisions. */
internal class Engine(private val options: ChatOptions) {
    val handle = Library.open(options.toJson())
    private val scope = CoroutineScope(SupervisorJob() + Dispatchers.IO)

    /** When it is full, callers and the socket's reader wait. Null stands for the timer. */
    private val inputs = Channel<JsonObject?>(INPUTS_PER_STEP)
    private val lastId = AtomicLong(CONNECTION_WATCH)
    private val replies = ConcurrentHashMap<Long, Channel<JsonElement>>()

    /** The last items of each watched list. */
    private val shownItems = HashMap<Long, List<JsonElement>>()
    private val http = Http(options.httpClient)
    private val sockets = Sockets(scope, http) { post(it) }
    private var timer: Job? = null

    @Volatile private var ending: ChatException? = null

    val transfers = Transfers(scope, http) { post(it) }
    val connection = MutableStateFlow<Connection>(Connection.Closed("not connected"))
    val events = MutableSharedFlow<ChatEvent>(0, BUFFERED_EVENTS, BufferOverflow.DROP_OLDEST)

    // This is last, since it uses all other properties from another thread.
    private val loop = scope.launch { run() }

    suspend fun execute(command: JsonObject): JsonElement {
        val id = lastId.incrementAndGet()
        try {
            val reply = ask(id, jsonOf("type" to "command", "id" to id, "command" to command)).receiveCatching()
            return reply.getOrNull()
                ?: throw reply.exceptionOrNull() ?: ending ?: ChatException("closed", "the client is closed")
        } finally {
            replies.remove(id)
        }
    }

    fun <T> watch(view: JsonObject, read: (JsonElement) -> T): Flow<T> = flow {
        val id = lastId.incrementAndGet()
        try {
            val input = jsonOf("type" to "watch", "id" to id, "view" to view, "differences" to true)
            for (value in ask(id, input)) emit(read(value))
        } finally {
            replies.remove(id)
            withContext(NonCancellable) { post(jsonOf("type" to "unwatch", "id" to id)) }
        }
    }.flowOn(Dispatchers.Default).conflate()

    suspend fun close() = withContext(NonCancellable) {
        post(jsonOf("type" to "command", "id" to lastId.incrementAndGet(), "command" to jsonOf("type" to "disconnect")))
        inputs.close()
        loop.join()
    }

    private suspend fun ask(id: Long, input: JsonObject): Channel<JsonElement> {
        val reply = Channel<JsonElement>(Channel.CONFLATED)
        replies[id] = reply
        if (!post(input)) reply.close()
        return reply
    }

    private suspend fun post(input: JsonObject?): Boolean = try {
        inputs.send(input)
        true
    } catch (_: ClosedSendChannelException) {
        false
    }

    private suspend fun run() {
        try {
            step(listOf(jsonOf("type" to "watch", "id" to CONNECTION_WATCH, "view" to jsonOf("type" to "connection"))))
            for (first in inputs) {
                val waiting = generateSequence { inputs.tryReceive().getOrNull() }.take(INPUTS_PER_STEP - 1)
                step(listOfNotNull(first) + waiting)
                if (ending != null) break
            }
            release(null)
        } catch (cause: Throwable) {
            // An exception that left this coroutine, or a flow of the app, would end the app.
            release(cause as? ChatException ?: ChatException("panic", cause.toString(), cause))
        }
    }

    private fun release(failure: ChatException?) {
        if (failure != null) ending = failure
        inputs.close()
        // Closing does not wake those who wait for room.
        while (inputs.tryReceive().isSuccess) continue
        Library.close(handle)
        if (failure != null) connection.value = Connection.Closed(failure.error.message, failure.error)
        for (reply in replies.values) reply.close()
        scope.cancel()
        http.close()
    }

    private fun step(batch: List<JsonObject>) {
        val output = try {
            Library.step(handle, jsonOf("now" to System.currentTimeMillis(), "inputs" to batch))
        } catch (refusal: ChatException) {
            if (refusal.error.name != "invalid_input") throw refusal
            return isolate(batch, refusal)
        }
        val effects = output.at("effects").toList { it.toShellEffect() }
        // The key is gone before `logout` returns, since the app may then make the next one.
        val keyFailure = if (ShellEffect.DestroyKey in effects) destroyKey() else null
        for (effect in effects) perform(effect)
        shownItems.keys.retainAll(replies.keys)
        if (keyFailure != null) throw ChatException("key_not_destroyed", keyFailure.toString(), keyFailure)
        timer?.cancel()
        val wakeAt = output.at("wakeAt").orNull()?.toLong() ?: return
        timer = scope.launch {
            delay(wakeAt - System.currentTimeMillis())
            post(null)
        }
    }

    /** The library takes nothing of a step that is not JSON, as with a NaN. Only the command at fault may fail. */
    private fun isolate(batch: List<JsonObject>, refusal: ChatException) {
        if (batch.size > 1) return batch.forEach { step(listOf(it)) }
        val command = batch.find { it.has("command") } ?: throw refusal
        replies[command.at("id").toLong()]?.close(refusal)
        // The timer may have fired for the refused step.
        step(emptyList())
    }

    private fun perform(effect: ShellEffect) {
        when (effect) {
            is ShellEffect.Result -> reply(effect.id, effect.value, effect.error)
            is ShellEffect.View -> reply(effect.id, whole(effect), null)
            is ShellEffect.Event -> events.tryEmit(effect.event)
            is ShellEffect.OpenSocket -> sockets.open(effect)
            is ShellEffect.SendText -> sockets.send(effect.socket, effect.text)
            is ShellEffect.CloseSocket -> sockets.close(effect.socket)
            is ShellEffect.Http -> transfers.start(effect)
            is ShellEffect.CancelHttp -> transfers.cancel(effect.id)
            is ShellEffect.GetToken -> scope.launch { post(token()) }
            is ShellEffect.DescribeDevice -> scope.launch { post(device(effect.fields)) }
            is ShellEffect.DestroyKey, is ShellEffect.Unrecognized -> Unit
        }
    }

    /** This comes before a slow collector skips values, since each difference builds on the one before. */
    private fun whole(view: ShellEffect.View): JsonElement? {
        val changed = view.value?.at("items") as? JsonArray ?: return view.value
        // The library may not have heard yet that the watch has ended.
        if (!replies.containsKey(view.id)) return null
        val items = changed.toMutableList()
        for (run in view.kept.orEmpty()) {
            val from = run.from.toInt()
            items.addAll(run.at.toInt(), shownItems.getValue(view.id).subList(from, from + run.count.toInt()))
        }
        shownItems[view.id] = items
        return view.value.asJsonObject.apply { add("items", jsonValue(items)) }
    }

    private fun reply(id: Long, value: JsonElement?, error: ChatError?) {
        when {
            error != null -> replies[id]?.close(ChatException(error))
            id == CONNECTION_WATCH -> connection.value = checkNotNull(value).toConnection()
            else -> replies[id]?.trySend(value ?: JsonNull.INSTANCE)
        }
    }

    private fun destroyKey(): Throwable? {
        ending = ChatException("logged_out", "the user is logged out")
        return runCatching { options.store?.destroyKey?.invoke() }.exceptionOrNull()
    }

    private suspend fun token(): JsonObject {
        val result = runCatching { options.token() }
        result.getOrNull()?.let { return jsonOf("type" to "token", "token" to it) }
        val message = result.exceptionOrNull()?.toString() ?: "ChatOptions.token gave no token"
        return jsonOf("type" to "token_failed", "message" to message, "isFinal" to result.isSuccess)
    }

    private suspend fun device(fields: List<String>) =
        jsonOf("type" to "device", "features" to options.device?.describe(fields).orEmpty())
}
