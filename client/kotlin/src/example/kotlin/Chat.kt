import campanile.ChatClient
import campanile.ChatOptions
import campanile.ChatStore
import campanile.Login
import campanile.Message
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import java.io.File
import java.util.Base64

fun main(args: Array<String>) = runBlocking(Dispatchers.IO) {
    val (url, user, peer, directory) = args
    val key = Base64.getDecoder().decode(System.getenv("CAMPANILE_STORE_KEY"))
    val store = ChatStore(File(directory, "chat.store"), key)
    val chat = ChatClient.open(ChatOptions(listOf(url), user, store) { System.getenv("CAMPANILE_TOKEN") })
    chat.connect(Login.Token)
    val status = launch { chat.connection.collect(System.err::println) }
    launch {
        val shown = mutableSetOf<String>()
        chat.messages("u:$peer").collect { list ->
            for (item in list.items) if (item is Message && shown.add(item.id)) println("${item.from}: ${item.text}")
        }
    }
    for (line in generateSequence(::readlnOrNull)) if (line.isNotBlank()) chat.send("u:$peer", line)
    status.cancel()
    chat.close()
}
