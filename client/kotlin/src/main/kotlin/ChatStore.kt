package campanile

import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.withContext
import java.io.File
import java.nio.file.Files
import java.util.Base64

/**
 * The encrypted copy of one user's chat.
 *
 * @param file On Android, put it into `noBackupFilesDir`.
 * @param key 32 random bytes, which the app protects with the Keystore.
 * @param destroyKey Deletes that key and the [NotificationKeys]. It is called after a logout or an erasure.
 */
class ChatStore(val file: File, private val key: ByteArray, internal val destroyKey: () -> Unit = {}) {
    private var logoutKey: ByteArray? = null

    /**
     * @param logoutKey Like `key`, but the same for all users, and never destroyed. It encrypts a logout that waits for
     * a network.
     */
    constructor(
        file: File,
        key: ByteArray,
        logoutKey: ByteArray,
        destroyKey: () -> Unit = {},
    ) : this(file, key, destroyKey) {
        this.logoutKey = logoutKey
    }

    internal fun toJson() = jsonOf(
        "path" to file.absolutePath,
        "key" to Base64.getEncoder().encodeToString(key),
        "logoutKey" to logoutKey?.let(Base64.getEncoder()::encodeToString),
    )

    /** An empty file that only this app can read, for a stream that the library has not copied yet. */
    internal fun createSpool(): File =
        Files.createTempFile(file.absoluteFile.toPath().parent, file.spoolPrefix, null).toFile()

    companion object {
        /** Deletes a store that is not open, with its unsent messages. */
        suspend fun delete(file: File) {
            withContext(Dispatchers.IO) {
                Library.call(jsonOf("type" to "delete_store", "path" to file.absolutePath))
                deleteSpools(file)
            }
        }
    }
}

private val File.spoolPrefix get() = "$name.spool-"

/** An app that was killed may have left some, and they are not encrypted. */
internal fun deleteSpools(store: File) {
    store.absoluteFile.parentFile?.listFiles()?.filter { it.name.startsWith(store.spoolPrefix) }?.forEach(File::delete)
}
