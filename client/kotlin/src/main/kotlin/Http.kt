package campanile

import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.supervisorScope
import okhttp3.Call
import okhttp3.Dispatcher
import okhttp3.OkHttpClient
import okhttp3.Response
import java.util.concurrent.TimeUnit

/** The OkHttp client of the app, without a cache, which would keep files readable. The library has the timeouts. */
internal class Http(base: () -> OkHttpClient) {
    private val dispatcher = Dispatcher()

    val client: OkHttpClient by lazy {
        base().newBuilder()
            .dispatcher(dispatcher)
            .cache(null)
            .followRedirects(false)
            .callTimeout(0, TimeUnit.SECONDS)
            .readTimeout(0, TimeUnit.SECONDS)
            .writeTimeout(0, TimeUnit.SECONDS)
            .build()
    }

    /** Idle threads would keep a JVM running for another minute. */
    fun close() = dispatcher.executorService().shutdown()
}

/** Reads the response on a background thread. Cancelling the coroutine ends the call, also within its body. */
internal suspend fun <T> Call.read(reader: (Response) -> T): T = supervisorScope {
    val result = async(Dispatchers.IO) { execute().use(reader) }
    try {
        result.await()
    } finally {
        if (!result.isCompleted) this@read.cancel()
    }
}
