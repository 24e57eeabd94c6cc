package campanile

/** A refusal by the service or the library. Decide by the name in [error]. */
class ChatException(val error: ChatError, cause: Throwable? = null) :
    Exception("${error.message} (${error.name})", cause) {
    internal constructor(name: String, message: String, cause: Throwable? = null) :
        this(ChatError(name, 0, message), cause)
}
