// Made by client/phone/scripts/models from interface.json and asyncapi.json.
package campanile

import com.google.gson.JsonObject
import kotlinx.coroutines.flow.Flow

/**
 * The views and commands of a [ChatClient].
 * What an app does. `conversation` is an id (`p:alice:bob`, `g:…`), or `u:bob` for the private
 * conversation with a user. `thread` is the seq of a thread's first message.
 */
abstract class ChatOperations internal constructor(internal val engine: Engine) {
    /** The list. */
    val conversations: Flow<ConversationList> = engine.watch(jsonOf("type" to "conversations")) { it.toConversationList() }

    /** One conversation or thread, also one that has not begun. */
    fun conversation(conversation: String, thread: Long? = null): Flow<Conversation> {
        val view = jsonOf(
            "type" to "conversation",
            "conversation" to conversation,
            "thread" to thread,
        )
        return engine.watch(view) { it.toConversation() }
    }

    /**
     * The messages of a conversation or a thread. Watching loads them. Only watches with the same arguments
     * share their range.
     * @param at Begins around this seq.
     * @param atUnread Begins around the first unread message.
     * @param range A name, with which `load_earlier` and the like reach only this watch.
     */
    fun messages(
        conversation: String,
        thread: Long? = null,
        at: Long? = null,
        atUnread: Boolean = false,
        range: String? = null,
    ): Flow<MessageList> {
        val view = jsonOf(
            "type" to "messages",
            "conversation" to conversation,
            "thread" to thread,
            "at" to at,
            "atUnread" to atUnread,
            "range" to range,
        )
        return engine.watch(view) { it.toMessageList() }
    }

    /** The totals. */
    val unread: Flow<Unread> = engine.watch(jsonOf("type" to "unread")) { it.toUnread() }

    /** The threads that the user follows. */
    val threads: Flow<ThreadList> = engine.watch(jsonOf("type" to "threads")) { it.toThreadList() }

    /** A user's name and picture. */
    fun profile(user: String): Flow<Profile?> {
        val view = jsonOf("type" to "profile", "user" to user)
        return engine.watch(view) { it.orNull()?.toProfile() }
    }

    /** Watching subscribes to it. */
    fun presence(user: String): Flow<Presence?> {
        val view = jsonOf("type" to "presence", "user" to user)
        return engine.watch(view) { it.orNull()?.toPresence() }
    }

    /** The call that rings or runs on this device. */
    val calls: Flow<CallState> = engine.watch(jsonOf("type" to "calls")) { it.toCallState() }

    /** The users whom this one has blocked. */
    val blocked: Flow<List<String>> = engine.watch(jsonOf("type" to "blocked")) { it.toList { it.asString } }

    /** What the user has changed and the service does not have, such as edits, reactions and marks. */
    val pendingChanges: Flow<List<PendingChange>> = engine.watch(jsonOf("type" to "pending_changes")) { it.toList { it.toPendingChange() } }

    /**
     * Connects, and reconnects from then on. It returns at once: watch the connection. Call it again when the
     * app or the network comes back.
     * @param login Without it, the last login is used, or the one that is stored.
     */
    suspend fun connect(login: Login? = null) {
        val command = jsonOf("type" to "connect", "login" to login?.toJson())
        engine.execute(command)
    }

    /** Ends the connection, as when the app goes to the background. Unsent messages stay. */
    suspend fun disconnect() {
        val command = jsonOf("type" to "disconnect")
        engine.execute(command)
    }

    /**
     * Ends the session and deletes the store, with unsent messages. Returns whether the service has confirmed
     * it. If not, the next client in the same folder tells it.
     */
    suspend fun logout(): Boolean {
        val command = jsonOf("type" to "logout")
        return engine.execute(command).asBoolean
    }

    /**
     * Returns the message's id once it is stored on the device.
     * @param more Other fields of the frame `send`.
     */
    suspend fun send(
        conversation: String,
        body: Body,
        thread: Long? = null,
        replyTo: Long? = null,
        mentions: Mentions? = null,
        more: JsonObject? = null,
    ): String {
        val command = jsonOf(
            "type" to "send",
            "conversation" to conversation,
            "body" to body.toJson(),
            "thread" to thread,
            "replyTo" to replyTo,
            "mentions" to mentions?.toJson(),
            "more" to more,
        )
        return engine.execute(command).asString
    }

    /**
     * Like `send`. The store keeps a copy of the file. Without a store, the file must stay until it is sent.
     * @param more Other fields of the frame `send`.
     */
    suspend fun sendFile(
        conversation: String,
        file: LocalFile,
        thread: Long? = null,
        replyTo: Long? = null,
        mentions: Mentions? = null,
        more: JsonObject? = null,
    ): String {
        val command = jsonOf(
            "type" to "send_file",
            "conversation" to conversation,
            "file" to file.toJson(),
            "thread" to thread,
            "replyTo" to replyTo,
            "mentions" to mentions?.toJson(),
            "more" to more,
        )
        return engine.execute(command).asString
    }

    /**
     * Stores a conversation's draft on this device. An empty one deletes it. Returns it with the paths of the
     * store's copies of its files: pass these next time, and nothing is copied again.
     */
    suspend fun setDraft(conversation: String, draft: MessageDraft): MessageDraft {
        val command = jsonOf(
            "type" to "set_draft",
            "conversation" to conversation,
            "draft" to draft.toJson(),
        )
        return engine.execute(command).toMessageDraft()
    }

    /** Returns a conversation's draft, which is empty if there is none. */
    suspend fun loadDraft(conversation: String): MessageDraft {
        val command = jsonOf("type" to "load_draft", "conversation" to conversation)
        return engine.execute(command).toMessageDraft()
    }

    /** Waits until the service has stored a message, and returns its seq. Fails if the message is refused. */
    suspend fun waitSent(id: String): Long {
        val command = jsonOf("type" to "wait_sent", "id" to id)
        return engine.execute(command).toLong()
    }

    /**
     * Waits until no message and no change waits any more, as before `disconnect`. Returns false if the time
     * is over first.
     * @param timeout In milliseconds.
     */
    suspend fun waitAllSent(timeout: Long): Boolean {
        val command = jsonOf("type" to "wait_all_sent", "timeout" to timeout)
        return engine.execute(command).asBoolean
    }

    /** Sends a failed message as a new one. Returns the new id. */
    suspend fun resend(id: String): String {
        val command = jsonOf("type" to "resend", "id" to id)
        return engine.execute(command).asString
    }

    /**
     * Removes a message or a pending change that has failed or has not left yet. Otherwise it fails with
     * `too_late`.
     */
    suspend fun discard(id: String) {
        val command = jsonOf("type" to "discard", "id" to id)
        engine.execute(command)
    }

    /** Returns the address of a message's file, which is valid for ten minutes. */
    suspend fun fileUrl(
        conversation: String,
        seq: Long,
        thumbnail: Boolean = false,
        download: Boolean = false,
    ): String {
        val command = jsonOf(
            "type" to "file_url",
            "conversation" to conversation,
            "seq" to seq,
            "thumbnail" to thumbnail,
            "download" to download,
        )
        return engine.execute(command).asString
    }

    /** Replaces a message's body. */
    suspend fun edit(
        conversation: String,
        seq: Long,
        body: Body,
        mentions: Mentions? = null,
    ) {
        val command = jsonOf(
            "type" to "edit",
            "conversation" to conversation,
            "seq" to seq,
            "body" to body.toJson(),
            "mentions" to mentions?.toJson(),
        )
        engine.execute(command)
    }

    /** Takes a message back. */
    suspend fun recall(conversation: String, seq: Long) {
        val command = jsonOf(
            "type" to "recall",
            "conversation" to conversation,
            "seq" to seq,
        )
        engine.execute(command)
    }

    /** Adds or removes a reaction. */
    suspend fun react(
        conversation: String,
        seq: Long,
        reaction: String,
        on: Boolean,
    ) {
        val command = jsonOf(
            "type" to "react",
            "conversation" to conversation,
            "seq" to seq,
            "reaction" to reaction,
            "on" to on,
        )
        engine.execute(command)
    }

    /** Pins or unpins a message. */
    suspend fun pin(conversation: String, seq: Long, on: Boolean) {
        val command = jsonOf(
            "type" to "pin",
            "conversation" to conversation,
            "seq" to seq,
            "on" to on,
        )
        engine.execute(command)
    }

    /** Everything up to `seq` is read; without it, everything. */
    suspend fun markRead(
        conversation: String,
        thread: Long? = null,
        seq: Long? = null,
    ) {
        val command = jsonOf(
            "type" to "mark_read",
            "conversation" to conversation,
            "thread" to thread,
            "seq" to seq,
        )
        engine.execute(command)
    }

    /** Call it at every key. */
    suspend fun typing(conversation: String) {
        val command = jsonOf("type" to "typing", "conversation" to conversation)
        engine.execute(command)
    }

    /** Pins or mutes a conversation, or marks it as unread. */
    suspend fun mark(
        conversation: String,
        pinned: Boolean? = null,
        mutedUntil: Long? = null,
        unread: Boolean? = null,
    ) {
        val command = jsonOf(
            "type" to "mark",
            "conversation" to conversation,
            "pinned" to pinned,
            "mutedUntil" to mutedUntil,
            "unread" to unread,
        )
        engine.execute(command)
    }

    /**
     * Adds a page before the watched messages.
     * @param range The name that the watch was given.
     */
    suspend fun loadEarlier(
        conversation: String,
        thread: Long? = null,
        range: String? = null,
    ) {
        val command = jsonOf(
            "type" to "load_earlier",
            "conversation" to conversation,
            "thread" to thread,
            "range" to range,
        )
        engine.execute(command)
    }

    /**
     * Adds a page after the watched messages.
     * @param range The name that the watch was given.
     */
    suspend fun loadLater(
        conversation: String,
        thread: Long? = null,
        range: String? = null,
    ) {
        val command = jsonOf(
            "type" to "load_later",
            "conversation" to conversation,
            "thread" to thread,
            "range" to range,
        )
        engine.execute(command)
    }

    /**
     * Moves the watched messages to a seq.
     * @param range The name that the watch was given.
     */
    suspend fun loadAround(
        conversation: String,
        seq: Long,
        thread: Long? = null,
        range: String? = null,
    ) {
        val command = jsonOf(
            "type" to "load_around",
            "conversation" to conversation,
            "seq" to seq,
            "thread" to thread,
            "range" to range,
        )
        engine.execute(command)
    }

    /**
     * Moves the watched messages to the newest ones.
     * @param range The name that the watch was given.
     */
    suspend fun loadLatest(
        conversation: String,
        thread: Long? = null,
        range: String? = null,
    ) {
        val command = jsonOf(
            "type" to "load_latest",
            "conversation" to conversation,
            "thread" to thread,
            "range" to range,
        )
        engine.execute(command)
    }

    /** Returns one message, such as a quoted one, or nothing if it is gone. */
    suspend fun loadMessage(conversation: String, seq: Long, thread: Long? = null): Message? {
        val command = jsonOf(
            "type" to "load_message",
            "conversation" to conversation,
            "seq" to seq,
            "thread" to thread,
        )
        return engine.execute(command).orNull()?.toMessage()
    }

    /** Adds a page to the list. */
    suspend fun loadMoreConversations() {
        val command = jsonOf("type" to "load_more_conversations")
        engine.execute(command)
    }

    /** Adds a page to the threads. */
    suspend fun loadMoreThreads() {
        val command = jsonOf("type" to "load_more_threads")
        engine.execute(command)
    }

    /** Follows or leaves a thread. */
    suspend fun followThread(conversation: String, thread: Long, on: Boolean) {
        val command = jsonOf(
            "type" to "follow_thread",
            "conversation" to conversation,
            "thread" to thread,
            "on" to on,
        )
        engine.execute(command)
    }

    /** Changes the user's profile. What is missing stays. */
    suspend fun setProfile(
        name: String? = null,
        avatar: String? = null,
        fields: Map<String, String>? = null,
    ) {
        val command = jsonOf(
            "type" to "set_profile",
            "name" to name,
            "avatar" to avatar,
            "fields" to fields,
        )
        engine.execute(command)
    }

    /**
     * Returns the conversation's id.
     * @param options Other fields of the frame `create_group`. Without a `kind`, only invited users can join.
     */
    suspend fun createGroup(
        name: String,
        members: List<String>,
        options: JsonObject? = null,
    ): String {
        val command = jsonOf(
            "type" to "create_group",
            "name" to name,
            "members" to members,
            "options" to options,
        )
        return engine.execute(command).asString
    }

    /** Adds users to a group. */
    suspend fun invite(group: String, users: List<String>) {
        val command = jsonOf("type" to "invite", "group" to group, "users" to users)
        engine.execute(command)
    }

    /** Leaves a group. */
    suspend fun leave(group: String) {
        val command = jsonOf("type" to "leave", "group" to group)
        engine.execute(command)
    }

    /**
     * Registers the device for notifications, or without `push` ends them. Call it at each start.
     * @param shared The app has several accounts at once, so other users keep this address.
     */
    suspend fun setPush(push: PushTarget? = null, shared: Boolean = false) {
        val command = jsonOf(
            "type" to "set_push",
            "push" to push?.toJson(),
            "shared" to shared,
        )
        engine.execute(command)
    }

    /** Registers the device's PushKit token, in hex, after `set_push`. Without `token`, it removes it. */
    suspend fun setCallPush(token: String? = null) {
        val command = jsonOf("type" to "set_call_push", "token" to token)
        engine.execute(command)
    }

    /** Calls a user. It returns at once: watch `calls`. */
    suspend fun startCall(user: String, video: Boolean = false) {
        val command = jsonOf("type" to "start_call", "user" to user, "video" to video)
        engine.execute(command)
    }

    /**
     * Answers the call that rings. Another device may be first. After a notification, it waits for the
     * connection.
     * @param seq With `conversation`, the call of a notification.
     */
    suspend fun answerCall(conversation: String? = null, seq: Long? = null) {
        val command = jsonOf(
            "type" to "answer_call",
            "conversation" to conversation,
            "seq" to seq,
        )
        engine.execute(command)
    }

    /**
     * Declines, cancels or ends the call. After a notification, it waits for the connection.
     * @param lost WebRTC has found no route.
     * @param seq With `conversation`, the call of a notification.
     */
    suspend fun hangUp(
        lost: Boolean = false,
        conversation: String? = null,
        seq: Long? = null,
    ) {
        val command = jsonOf(
            "type" to "hang_up",
            "lost" to lost,
            "conversation" to conversation,
            "seq" to seq,
        )
        engine.execute(command)
    }

    /** Returns the STUN and TURN servers for the active call. Ask again before each ICE restart. */
    suspend fun callServers(): List<IceServer> {
        val command = jsonOf("type" to "call_servers")
        return engine.execute(command).toList { it.toIceServer() }
    }

    /** Sends a signal in the active call. Signals arrive once and in order. */
    suspend fun sendCallSignal(signal: PeerSignal) {
        val command = jsonOf("type" to "send_call_signal", "signal" to signal.toJson())
        engine.execute(command)
    }

    /**
     * Any other request of the protocol, such as `members` or `search`. It waits 30 seconds for a connection.
     * @param frame A message `ask_…` of asyncapi.json without its `id`. The result is the message `tell_…`
     * that answers it.
     */
    suspend fun request(frame: JsonObject): JsonObject {
        val command = jsonOf("type" to "request", "frame" to frame)
        return engine.execute(command).asJsonObject
    }
}
