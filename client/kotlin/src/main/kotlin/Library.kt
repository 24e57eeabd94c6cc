package campanile

import com.google.gson.JsonElement
import com.google.gson.JsonParser
import com.sun.jna.Function
import com.sun.jna.NativeLibrary
import java.nio.CharBuffer
import java.nio.charset.CodingErrorAction

/** The functions of `campanile.h`. They wait for the disk. */
internal object Library {
    private val library: NativeLibrary by lazy {
        try {
            NativeLibrary.getInstance("campanile")
        } catch (error: LinkageError) {
            throw ChatException("library_missing", "libcampanile or JNA cannot be loaded: ${error.message}", error)
        }
    }

    fun open(options: JsonElement): Long = ask("open", bytes(options)).at("handle").toLong()

    fun step(handle: Long, input: JsonElement): JsonElement = ask("step", handle, bytes(input))

    fun call(request: JsonElement): JsonElement = ask("call", bytes(request))

    fun close(handle: Long) = function("close").invokeVoid(arrayOf(handle))

    private fun function(name: String): Function = library.getFunction("campanile_$name")

    private fun ask(name: String, vararg arguments: Any): JsonElement {
        val pointer = function(name).invokePointer(arguments)
        val result = try {
            JsonParser.parseString(pointer.getString(0, "UTF-8"))
        } finally {
            function("free").invokeVoid(arrayOf(pointer))
        }
        result.at("error").orNull()?.let { throw ChatException(it.toChatError()) }
        return result
    }

    /** UTF-8 with a zero at the end. Half an emoji becomes U+FFFD, where `toByteArray` would write a question mark. */
    private fun bytes(json: JsonElement): ByteArray {
        val encoded = Charsets.UTF_8.newEncoder()
            .onMalformedInput(CodingErrorAction.REPLACE)
            .replaceWith("\uFFFD".toByteArray())
            .encode(CharBuffer.wrap(json.toString().toCharArray()))
        return ByteArray(encoded.remaining() + 1).also { encoded.get(it, 0, it.size - 1) }
    }
}
