package campanile

import com.google.gson.JsonObject
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import okhttp3.Headers
import okhttp3.Request
import okhttp3.RequestBody
import okhttp3.Response
import java.io.File
import java.io.IOException
import java.nio.file.Files
import java.nio.file.StandardCopyOption
import java.util.Base64
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.TimeUnit

private const val DOWNLOAD_IDLE_SECONDS = 30L

/** Moves files over HTTP: the requests of the library's uploads, and the app's downloads. */
internal class Transfers(
    private val scope: CoroutineScope,
    private val http: Http,
    private val post: suspend (JsonObject) -> Unit,
) {
    private val jobs = ConcurrentHashMap<Long, Job>()

    fun start(effect: ShellEffect.Http) {
        val job = scope.launch { post(exchange(effect)) }
        jobs[effect.id] = job
        job.invokeOnCompletion { jobs.remove(effect.id) }
    }

    fun cancel(id: Long) = jobs[id]?.cancel()

    suspend fun download(url: String, target: File): Unit = withContext(Dispatchers.IO) {
        val client = http.client.newBuilder().readTimeout(DOWNLOAD_IDLE_SECONDS, TimeUnit.SECONDS).build()
        try {
            client.newCall(Request.Builder().url(url).build()).read { save(it, target) }
        } catch (cause: IOException) {
            throw ChatException("download_failed", "cannot download to $target: ${cause.message}", cause)
        }
    }

    private suspend fun exchange(effect: ShellEffect.Http): JsonObject {
        val bytes = Base64.getDecoder().decode(effect.body.orEmpty())
        val response = runCatching {
            val body = if (effect.method in setOf("GET", "HEAD")) null else RequestBody.create(null, bytes)
            val request = Request.Builder().url(effect.url).headers(Headers.of(effect.headers))
            http.client.newCall(request.method(effect.method, body).build()).read { it }
        }.getOrNull()
        return jsonOf(
            "type" to "http_done",
            "id" to effect.id,
            "status" to (response?.code() ?: 0),
            "headers" to response?.headers()?.names()?.associateWith { response.header(it) },
        )
    }

    private fun save(response: Response, target: File) {
        if (!response.isSuccessful) throw IOException("the service answered ${response.code()}")
        val partial = File.createTempFile("campanile", ".part", target.absoluteFile.parentFile)
        try {
            partial.outputStream().use { checkNotNull(response.body()).byteStream().copyTo(it) }
            Files.move(partial.toPath(), target.toPath(), StandardCopyOption.ATOMIC_MOVE)
        } finally {
            partial.delete()
        }
    }
}
