package campanile

import com.google.gson.JsonParser
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.mapNotNull
import kotlinx.coroutines.flow.produceIn
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.yield
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Rule
import org.junit.Test
import org.junit.rules.TemporaryFolder
import java.io.File
import java.io.IOException
import java.io.InputStream
import java.io.SequenceInputStream

/** What the Kotlin shell adds to the real library. All that needs a node is in `client/phone/acceptance`. */
class ChatClientTest {
    @get:Rule val folder = TemporaryFolder()

    private val file get() = File(folder.root, "chat.store")

    private fun test(story: suspend CoroutineScope.() -> Unit) = runBlocking { withTimeout(120_000, story) }

    private suspend fun open(destroyKey: () -> Unit = {}): ChatClient {
        val store = ChatStore(file, ByteArray(32) { 7 }, destroyKey)
        val urls = listOf("ws://127.0.0.1/v1/connect")
        return ChatClient.open(ChatOptions(urls, "alice", store, httpClient = { throw IOException("no network") }))
    }

    private suspend fun storedTexts(): List<String> {
        val chat = open()
        return chat.messages("u:bob").first().items.map { (it as Message).text }.also { chat.close() }
    }

    private suspend fun refusal(action: suspend () -> Unit): String? =
        (runCatching { action() }.exceptionOrNull() as ChatException?)?.error?.name

    private suspend fun ChatClient.failure() = connection.mapNotNull { (it as? Connection.Closed)?.error?.name }.first()

    @Test
    fun `the key for logouts reaches the library`() = test {
        val store = ChatStore(file, ByteArray(32), logoutKey = ByteArray(3))
        val options = ChatOptions(listOf("ws://127.0.0.1/v1/connect"), "alice", store)
        assertEquals("invalid_input", refusal { ChatClient.open(options) })
    }

    @Test
    fun `a bad command fails alone, and text stays text`() = test {
        val chat = open()
        val bodies = listOf(Body.Text("\u0000 🔔"), Body.Location(Double.NaN, 0.0), Body.Text("half \uD83D"))
        val refusals = bodies.map { async { refusal { chat.send("u:bob", it) } } }
        assertEquals(listOf(null, "invalid_input", null), refusals.awaitAll())
        assertEquals("invalid_input", refusal { chat.messages("no conversation").first() })
        chat.close()
        assertEquals(listOf("\u0000 🔔", "half \uFFFD"), storedTexts())
    }

    @Test
    fun `closing finishes the queue in order, and ends all who wait`() = test {
        val chat = open()
        val id = chat.send("u:bob", "0")
        val waiting = async { refusal { chat.waitSent(id) } }
        val view = launch { chat.unread.collect {} }
        for (number in 1..20) {
            repeat(100) { launch { chat.typing("u:bob") } }
            launch { chat.send("u:bob", "$number") }
        }
        yield()
        chat.close()
        view.join()
        assertEquals("closed", waiting.await())
        assertEquals("closed", refusal { chat.send("u:bob", "late") })
        assertEquals((0..20).map { "$it" }, storedTexts())
    }

    private fun readableFiles() = folder.root.walk().filter { it.isFile && "marzipan" in it.readText() }.toList()

    @Test
    fun `a stream waits as a sealed copy, and leaves no other`() = test {
        val bytes = "marzipan".repeat(20_000).toByteArray()
        val first = open()
        val id = first.sendFileFrom("u:bob", bytes.inputStream(), "cake.txt", "text/plain") { it.copy(text = "Cake") }
        assertEquals(emptyList<File>(), readableFiles())
        first.close()
        val chat = open()
        val message = chat.messages("u:bob").first().items.single() as Message
        chat.close()
        assertEquals(listOf(id, "Cake", "cake.txt"), listOf(message.id, message.text, message.attachment?.name))
        assertEquals(bytes.size.toLong(), message.attachment?.size)
        assertTrue(File("$file.files").walk().single { it.isFile }.length() > bytes.size)
    }

    @Test
    fun `a stream that breaks, or has no store, sends and leaves nothing`() = test {
        val broken = object : InputStream() {
            override fun read(): Int = throw IOException("the picker has ended")
        }
        val stream = SequenceInputStream("marzipan".byteInputStream(), broken)
        val storeless = ChatClient.open(ChatOptions(listOf("ws://127.0.0.1/v1/connect"), "alice"))
        for ((chat, error) in listOf(storeless to "invalid_input", open() to "file_unreadable")) {
            assertEquals(error, refusal { chat.sendFileFrom("u:bob", stream, "cake.txt", "text/plain") })
            chat.close()
        }
        assertEquals(emptyList<File>(), readableFiles())
        assertEquals(emptyList<String>(), storedTexts())
    }

    @Test
    fun `what a killed app has left of a stream goes at the next start, or with the store`() = test {
        for (cleanUp in listOf(suspend { open().close() }, suspend { ChatStore.delete(file) })) {
            ChatStore(file, ByteArray(32)).createSpool().writeText("marzipan")
            cleanUp()
            assertEquals(emptyList<File>(), readableFiles())
        }
    }

    @Test
    fun `a cancelled open leaves the store free`() = test {
        val opening = launch { open().close() }
        yield()
        opening.cancel()
        opening.join()
        assertNull(refusal { open().close() })
    }

    @Test
    fun `a failure of the library ends flows quietly, and keeps the outbox`() = test {
        val chat = open()
        chat.send("u:bob", "kept")
        val view = chat.unread.produceIn(this).also { it.receive() }
        // A panic does the same to the handle.
        Library.close(chat.engine.handle)
        assertEquals("closed", refusal { chat.send("u:bob", "refused") })
        assertEquals("closed", chat.failure())
        assertTrue(view.receiveCatching().run { isClosed && exceptionOrNull() == null })
        assertEquals(listOf("kept"), storedTexts())
    }

    @Test
    fun `logout destroys the key, or reports that it could not`() = test {
        var destroyed = false
        assertFalse(open { destroyed = true }.logout())
        assertTrue(destroyed && !file.exists())
        val chat = open { throw IOException("the Keystore is locked") }
        chat.logout()
        chat.close()
        assertEquals("key_not_destroyed", chat.failure())
    }

    @Test
    fun `only a closed store is deleted`() = test {
        val chat = open()
        assertEquals("store_in_use", refusal { ChatStore.delete(file) })
        chat.close()
        ChatStore.delete(file)
        assertFalse(file.exists())
    }

    @Test
    fun `what a newer node sends is kept`() {
        val json = JsonParser::parseString
        val sticker = json("""{"kind": "sticker", "pack": 7}""")
        assertEquals(Body.Unrecognized(sticker), sticker.toBody())
        assertEquals(sticker, sticker.toBody().toJson())
        assertEquals(Body.Text("a"), json("""{"kind": "text", "text": "a", "font": 1}""").toBody())
        val presence = json("""{"state": "busy", "lastSeen": 18446744073709551615}""").toPresence()
        assertEquals(Presence(PresenceState.UNRECOGNIZED, Long.MAX_VALUE), presence)
    }
}
