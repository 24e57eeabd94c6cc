package campanile

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.SharedFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asSharedFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.withContext
import java.io.File
import java.io.IOException
import java.io.InputStream

/**
 * One user's chat. Any thread may use it, also the main one.
 *
 * A view is a cold flow of whole values: a slow collector gets the newest, and it completes when the client closes.
 * A command throws [ChatException]. Cancelling its coroutine ends the wait, and does not take the command back.
 */
class ChatClient private constructor(engine: Engine, private val store: ChatStore?) : ChatOperations(engine) {
    /** The state of the connection. If the client fails, the last state has the error. */
    val connection: StateFlow<Connection> = engine.connection.asStateFlow()

    /** What happens once. A collector that is 1,000 events behind misses the oldest. */
    val events: SharedFlow<ChatEvent> = engine.events.asSharedFlow()

    /** Sends a text. Returns the message's id once it is stored on the device. */
    suspend fun send(conversation: String, text: String, thread: Long? = null, replyTo: Long? = null): String =
        send(conversation, Body.Text(text), thread = thread, replyTo = replyTo)

    /**
     * Like [sendFile], for a stream such as that of a `content://` address. It needs a store, and does not close [stream].
     * @param describe Adds a caption or a thumbnail with `copy`.
     */
    suspend fun sendFileFrom(
        conversation: String,
        stream: InputStream,
        name: String,
        type: String,
        thread: Long? = null,
        replyTo: Long? = null,
        describe: (LocalFile) -> LocalFile = { it },
    ): String = withContext(Dispatchers.IO) {
        if (store == null) throw ChatException("invalid_input", "only a client with a store can send a stream")
        var spool: File? = null
        try {
            spool = store.createSpool()
            spool.outputStream().use { output ->
                val piece = ByteArray(DEFAULT_BUFFER_SIZE)
                for (count in generateSequence { stream.read(piece).takeIf { it >= 0 } }) {
                    ensureActive()
                    output.write(piece, 0, count)
                }
            }
            val file = describe(spool.toLocalFile(type).copy(name = name))
            // The file must stay until the library has its own copy.
            withContext(NonCancellable) { sendFile(conversation, file, thread, replyTo) }
        } catch (cause: IOException) {
            throw ChatException("file_unreadable", "cannot copy the stream of $name: ${cause.message}", cause)
        } finally {
            spool?.delete()
        }
    }

    /** Saves a message's file, not encrypted. [target] is replaced only by a whole file. */
    suspend fun download(conversation: String, seq: Long, target: File, thumbnail: Boolean = false) =
        engine.transfers.download(fileUrl(conversation, seq, thumbnail = thumbnail), target)

    /** Disconnects and releases the store, also in a cancelled coroutine. Unsent messages stay in the store. */
    suspend fun close() = engine.close()

    companion object {
        /** Opens the store, whose views can be collected at once. Nothing uses the network before [connect]. */
        suspend fun open(options: ChatOptions): ChatClient {
            var engine: Engine? = null
            try {
                return withContext(Dispatchers.IO) {
                    val opened = Engine(options).also { engine = it }
                    options.store?.let { deleteSpools(it.file) }
                    ChatClient(opened, options.store)
                }
            } catch (cancelled: CancellationException) {
                // Nobody gets this client, and its store would stay locked.
                engine?.close()
                throw cancelled
            }
        }
    }
}

/** Describes a file for [ChatClient.sendFile], with its MIME type. Add a caption or a thumbnail with `copy`. */
fun File.toLocalFile(type: String): LocalFile {
    if (!isFile) throw ChatException("file_unreadable", "$this is not a file")
    return LocalFile(path = absolutePath, size = length(), name = name, type = type)
}
