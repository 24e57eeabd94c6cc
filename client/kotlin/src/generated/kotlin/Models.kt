// Made by client/phone/scripts/models from interface.json and asyncapi.json.
package campanile

import com.google.gson.JsonElement
import com.google.gson.JsonObject

/** The file of a message. */
data class Attachment(
    val kind: FileKind,
    val name: String,
    val type: String,
    val size: Long,
    val hasThumbnail: Boolean,
    val caption: String? = null,
    val width: Long? = null,
    val height: Long? = null,
    val duration: Long? = null,
    val preview: String? = null,
    /** From 0 to 1, while it is on its way. */
    val progress: Double? = null,
)

sealed interface Body {
    data class Text(
        val text: String,
    ) : Body

    data class Action(
        val text: String,
    ) : Body

    /** Any JSON value, which the app interprets. Bytes are a base64 string. */
    data class Custom(
        val data: JsonElement,
    ) : Body

    data class Location(
        val latitude: Double,
        val longitude: Double,
        val label: String = "",
    ) : Body

    data class Contact(
        val user: String,
        val name: String,
    ) : Body

    /** Messages of another conversation, as their sender quotes them. */
    data class Merged(
        val title: String,
        val items: List<MergedItem>,
    ) : Body

    /** A text with buttons below it. A user who presses one sends `Body::Pressed` as a reply. */
    data class Buttons(
        val text: String,
        val buttons: List<MessageButton>,
    ) : Body

    data class Pressed(
        val button: String,
        /** The text of the button. */
        val text: String,
    ) : Body

    /** A file in a message. `download` returns the address of its bytes. */
    data class Image(
        /**
         * In a message that a client sends, this is the address from `upload` or `download`. In a message that it
         * receives, this is the file's id.
         */
        val file: String,
        /** The original name of the file. */
        val name: String,
        /** The media type, such as `image/jpeg`. */
        val type: String,
        /** The duration of audio and video files. */
        val durationMs: Long? = null,
        val height: Long? = null,
        /** A preview until the picture is loaded: a ThumbHash in base64. */
        val preview: String? = null,
        /** The size in bytes. The service sets it. */
        val size: Long = 0,
        /** The caption. */
        val text: String? = null,
        /** A smaller picture in a file of its own, with an address or an id as in `file`. */
        val thumbnail: String? = null,
        val width: Long? = null,
    ) : Body

    /** A file in a message. `download` returns the address of its bytes. */
    data class Audio(
        /**
         * In a message that a client sends, this is the address from `upload` or `download`. In a message that it
         * receives, this is the file's id.
         */
        val file: String,
        /** The original name of the file. */
        val name: String,
        /** The media type, such as `image/jpeg`. */
        val type: String,
        /** The duration of audio and video files. */
        val durationMs: Long? = null,
        val height: Long? = null,
        /** A preview until the picture is loaded: a ThumbHash in base64. */
        val preview: String? = null,
        /** The size in bytes. The service sets it. */
        val size: Long = 0,
        /** The caption. */
        val text: String? = null,
        /** A smaller picture in a file of its own, with an address or an id as in `file`. */
        val thumbnail: String? = null,
        val width: Long? = null,
    ) : Body

    /** A file in a message. `download` returns the address of its bytes. */
    data class Video(
        /**
         * In a message that a client sends, this is the address from `upload` or `download`. In a message that it
         * receives, this is the file's id.
         */
        val file: String,
        /** The original name of the file. */
        val name: String,
        /** The media type, such as `image/jpeg`. */
        val type: String,
        /** The duration of audio and video files. */
        val durationMs: Long? = null,
        val height: Long? = null,
        /** A preview until the picture is loaded: a ThumbHash in base64. */
        val preview: String? = null,
        /** The size in bytes. The service sets it. */
        val size: Long = 0,
        /** The caption. */
        val text: String? = null,
        /** A smaller picture in a file of its own, with an address or an id as in `file`. */
        val thumbnail: String? = null,
        val width: Long? = null,
    ) : Body

    /** A file in a message. `download` returns the address of its bytes. */
    data class File(
        /**
         * In a message that a client sends, this is the address from `upload` or `download`. In a message that it
         * receives, this is the file's id.
         */
        val file: String,
        /** The original name of the file. */
        val name: String,
        /** The media type, such as `image/jpeg`. */
        val type: String,
        /** The duration of audio and video files. */
        val durationMs: Long? = null,
        val height: Long? = null,
        /** A preview until the picture is loaded: a ThumbHash in base64. */
        val preview: String? = null,
        /** The size in bytes. The service sets it. */
        val size: Long = 0,
        /** The caption. */
        val text: String? = null,
        /** A smaller picture in a file of its own, with an address or an id as in `file`. */
        val thumbnail: String? = null,
        val width: Long? = null,
    ) : Body

    /** Clients send this kind and never receive it: the event has a text, and the field `poll`. */
    data class Poll(
        val question: String,
        val options: List<String>,
        /** The poll ends this long after it was sent. */
        val endsInMs: Long? = null,
        /** A voter can choose several options. */
        val multiple: Boolean? = null,
        /** Members and backends see the counts, and not who voted. */
        val secret: Boolean? = null,
        /** A vote cannot be changed or taken back. */
        val voteOnce: Boolean? = null,
    ) : Body

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : Body
}

/** The reason why a call has ended. */
enum class CallEnd(internal val word: String) {
    /** A user hung up after the answer. */
    COMPLETED("completed"),
    /** A seat was not renewed, or the devices found no route to each other. */
    LOST("lost"),
    /** Nobody answered in time. */
    MISSED("missed"),
    /** The caller hung up before an answer. */
    CANCELLED("cancelled"),
    /** The called user refused the call. */
    DECLINED("declined"),
    /** The called user was in another call. */
    BUSY("busy"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** The state of a call. It only moves forward. */
enum class CallPhase(internal val word: String) {
    RINGING("ringing"),
    ACTIVE("active"),
    ENDED("ended"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** This device's call. */
data class CallState(
    /** The service has calls. */
    val available: Boolean,
    /** The service has not yet told this connection which calls ring. */
    val loading: Boolean,
    /** It stays after its end, until the next call. */
    val call: CurrentCall? = null,
)

/** A change of the group or its members. */
data class Change(
    val id: String,
    val conversation: String,
    val seq: Long,
    val time: Long,
    val event: WireEvent,
) : TimelineItem

/** A refusal of the service or of the library. Decide by `name`. */
data class ChatError(
    val name: String,
    /** 0 for the library's own. */
    val code: Long,
    val message: String,
    /** In milliseconds. */
    val retryAfter: Long? = null,
    val traceId: String? = null,
    /** With `wrong_user`: whose login it is. */
    val user: String? = null,
    val factor: FactorOffer? = null,
)

/** What happens once. */
sealed interface ChatEvent {
    /** A new message of another user. */
    data class Message(
        val message: campanile.Message,
    ) : ChatEvent

    /** The store could not be written, as on a full disk. The chat goes on, and stores it later. */
    data class StoreFailed(
        val error: ChatError,
    ) : ChatEvent

    /** A signal of a member's app. */
    data class Signal(
        val conversation: String,
        val from: String,
        val body: JsonElement,
    ) : ChatEvent

    /** A signal of the call's other side. None comes before the app has sent one. */
    data class CallSignal(
        val signal: PeerSignal,
    ) : ChatEvent

    /** A part of a message that is being written. */
    data class Stream(
        val conversation: String,
        val from: String,
        val id: String,
        val offset: Long,
        val text: String,
    ) : ChatEvent

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : ChatEvent
}

/** The state of the connection. */
sealed interface Connection {
    /** The first attempt. */
    data object Connecting : Connection

    /** Logged in and resumed. */
    data class Online(
        val app: String,
        val node: Long,
        val epoch: Long,
        val limits: Limits,
        /** How many milliseconds the service's clock is ahead. */
        val clockOffset: Long,
    ) : Connection

    /** It was lost and comes back by itself. */
    data class Recovering(
        /** `token_expired` until the app returns a new token. Others are for people. */
        val reason: String,
        val retryAt: Long? = null,
    ) : Connection

    /** Before `connect`, after `disconnect`, or with `error` because another attempt would fail the same way. */
    data class Closed(
        val reason: String,
        val error: ChatError? = null,
    ) : Connection

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : Connection
}

/** A conversation, or a thread. Only threads have the fields from `conversation` on. */
data class Conversation(
    val id: String,
    val kind: ConversationKind,
    val title: String,
    val activeAt: Long,
    val unread: Long,
    val mentions: Long,
    /** The seq up to which this user has read. */
    val read: Long,
    /** The same of the other user. */
    val peerRead: Long,
    val head: Long,
    val role: Role,
    val members: Long,
    val pinned: Boolean,
    val mutedUntil: Long,
    val shelf: Shelf,
    /** Who is writing now. */
    val typing: List<String>,
    val peer: String? = null,
    val avatar: String? = null,
    val lastMessage: Message? = null,
    val conversation: String? = null,
    val thread: Long? = null,
    val first: Message? = null,
    val count: Long? = null,
    val following: Boolean = false,
    val error: ChatError? = null,
    /** Those of a group, if it has any. */
    val attributes: Map<String, String>? = null,
    /** The other members of a group of at most five. */
    val others: List<String>? = null,
    val readOnly: WritingRefusal? = null,
)

enum class ConversationKind(internal val word: String) {
    PRIVATE("private"),
    GROUP("group"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** Pinned conversations first, then the most recent ones. */
data class ConversationList(
    val items: List<Conversation>,
    val hasMore: Boolean,
    val loading: Boolean,
    /** The items are from the store, and the service has not confirmed them yet. */
    val stored: Boolean = false,
    /** Quiet conversations have left the list, and return with their next event. */
    val full: Boolean = false,
)

/** A call between the user and `peer`. */
data class CurrentCall(
    val conversation: String,
    val peer: String,
    /** This side makes the offers. It turns false if both have called, and the other was first. */
    val outgoing: Boolean,
    val video: Boolean,
    val status: CurrentCallStatus,
    /** WebRTC must use only the relay, which hides the user's address. */
    val relayOnly: Boolean,
    val seq: Long? = null,
    /** By the service's clock. */
    val answeredAt: Long? = null,
    val reason: CurrentCallReason? = null,
    /** Why it failed. */
    val error: ChatError? = null,
)

enum class CurrentCallReason(internal val word: String) {
    COMPLETED("completed"),
    LOST("lost"),
    MISSED("missed"),
    CANCELLED("cancelled"),
    DECLINED("declined"),
    BUSY("busy"),
    ANSWERED_ELSEWHERE("answered_elsewhere"),
    FAILED("failed"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

enum class CurrentCallStatus(internal val word: String) {
    CALLING("calling"),
    RINGING("ringing"),
    ANSWERING("answering"),
    ACTIVE("active"),
    ENDED("ended"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** The proofs that the account accepts. */
data class FactorOffer(
    /** The account has an authenticator app. */
    val code: Boolean,
    /** The account has recovery codes left. */
    val recovery: Boolean,
    /** Only if the account has a passkey for the origin of the client's page. */
    val passkey: PasskeyRequest? = null,
)

/** How a file is shown. */
enum class FileKind(internal val word: String) {
    IMAGE("image"),
    AUDIO("audio"),
    VIDEO("video"),
    FILE("file"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** The origin of a forwarded message, according to its sender. */
data class Forwarded(
    val from: String,
    val conversation: String? = null,
    val seq: Long? = null,
)

/** A change of one setting of a group. */
sealed interface GroupChange {
    data class Name(
        val value: String,
    ) : GroupChange

    /** An empty text removes the announcement. */
    data class Announcement(
        val value: String,
    ) : GroupChange

    /** Without a value, the attribute is removed. The app defines its meaning. */
    data class Attribute(
        val key: String,
        val value: String? = null,
    ) : GroupChange

    data class Join(
        val value: JoinMode,
    ) : GroupChange

    data class History(
        val value: Visibility,
    ) : GroupChange

    /** Only admins and the owner can send messages. */
    data class MuteAll(
        val value: Boolean,
    ) : GroupChange

    /**
     * The minimum time between two messages of a member. 0 ends slow mode. It does not affect admins and the
     * owner.
     */
    data class SlowModeMs(
        val value: Long,
    ) : GroupChange

    data class Rights(
        val value: campanile.Rights,
    ) : GroupChange

    /** Only admins and the owner can send messages for this time. */
    data class MuteAllForMs(
        val value: Long,
    ) : GroupChange

    /**
     * Replaces a set of permissions and the members who have it. Without users or without permissions, the set
     * is removed.
     */
    data class Permissions(
        val set: String,
        val may: List<Permission>,
        val users: List<String>,
    ) : GroupChange

    /** Feature level 6: users can find the group by its name. Members receive the event `findable_changed`. */
    data class Findable(
        val value: Boolean,
    ) : GroupChange

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : GroupChange
}

/** A STUN or TURN server, in the form of WebRTC's `RTCIceServer`. */
class IceServer(
    val urls: List<String>,
    val credential: String? = null,
    val username: String? = null,
)

/** The ways to join without being added by a member. */
enum class JoinMode(internal val word: String) {
    /** Every user can join. */
    OPEN("open"),
    /** An admin has to accept the request. Users with an invite join at once. */
    APPROVAL("approval"),
    /** Only users with an invite can join. */
    INVITE("invite"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** `count` items of a watch's last value, from the index `from` on, stand at the index `at` of the new one. */
internal class KeptItems(
    val at: Long,
    val from: Long,
    val count: Long,
)

/** The limits for clients. */
data class Limits(
    val frameBytes: Long,
    val textBytes: Long,
    val bodyBytes: Long,
    val inFlight: Long,
    val heartbeatMs: Long,
    val historyPage: Long,
    val listPage: Long,
    val inviteUsers: Long,
    val dedupeWindowMs: Long,
    val editWindowMs: Long,
    val recallWindowMs: Long,
    /** The maximum size of a file. 0 if the service accepts no files. */
    val fileBytes: Long = 0,
    /** The threads that a user can follow in one conversation. 0 if the service has no threads yet. */
    val followedThreads: Long = 0,
    /**
     * The conversations that `recent_conversations` takes as `only`. 0 if the service ignores `only` and
     * `unread` there, ignores `group` in `find_people`, and does not know `unread_counts`.
     */
    val rowsAtOnce: Long? = null,
    /** No user can edit or recall a message, not even an admin, or send one that expires. */
    val keepsMessages: Boolean? = null,
)

/** A file to send. Common photos and videos lose their metadata. */
data class LocalFile(
    val path: String,
    val size: Long,
    val name: String,
    /** As MIME has it. */
    val type: String,
    /** By the type, if it is missing. */
    val kind: FileKind? = null,
    /** A caption. */
    val text: String? = null,
    val width: Long? = null,
    val height: Long? = null,
    /** In milliseconds. */
    val duration: Long? = null,
    /** A ThumbHash in base64. */
    val preview: String? = null,
    val thumbnail: LocalThumbnail? = null,
)

/** A smaller picture that the app has made. */
data class LocalThumbnail(
    val path: String,
    val size: Long,
)

/** How the user logs in. After a password or a provider, the store keeps a secret for later logins. */
sealed interface Login {
    /** With tokens of the app's backend, which `get_token` asks for. */
    data object Token : Login

    /** With a password. */
    class Password(
        val password: String,
        /** After `password_change_required`. */
        val newPassword: String? = null,
        /** A one-time code or a recovery code, after `factor_required`. */
        val code: String? = null,
        val passkey: PasskeyAssertion? = null,
    ) : Login

    /** After a login at an identity provider. */
    class Provider(
        val ticket: String,
        val verifier: String,
        val code: String? = null,
        val passkey: PasskeyAssertion? = null,
    ) : Login
}

/** The users that a message mentions. */
data class Mentions(
    /** All members of the conversation. */
    val all: Boolean = false,
    /** Members with a role: `admin`, which includes the owner, or the name of a set of permissions. */
    val roles: List<String> = emptyList(),
    val users: List<String> = emptyList(),
)

/** One of the messages of a `Body::Merged`. */
data class MergedItem(
    val from: String,
    val timeMs: Long,
    val body: Body,
)

/** A message. */
data class Message(
    /** The same from `send` on. */
    val id: String,
    val conversation: String,
    val from: String,
    val time: Long,
    /** The text, or a short description of another body. */
    val text: String,
    val status: MessageStatus,
    val edited: Boolean,
    val pinned: Boolean,
    val reactions: List<MessageReaction>,
    /** Its place, once the service has it. */
    val seq: Long? = null,
    val attachment: Attachment? = null,
    /** Missing after a recall or an erasure. */
    val body: Body? = null,
    val error: ChatError? = null,
    val recalledBy: String? = null,
    val replyTo: Long? = null,
    val thread: Long? = null,
    val answers: ThreadAnswers? = null,
    /** No thread can begin at it. */
    val threadless: Boolean = false,
    val mentions: Mentions? = null,
    val forwardedFrom: String? = null,
    val imported: Boolean = false,
    /** When it is deleted. */
    val expiresAt: Long? = null,
    /** Unlike `text`, it follows the call's changes. */
    val call: MessageCall? = null,
    /** The store lacks its body, because it is deleted once it is read. */
    val notStored: Boolean = false,
    /** Only these users and the author can read it. A reply inherits them. */
    val onlyTo: List<String>? = null,
) : TimelineItem

/** A button below a message. */
data class MessageButton(
    /** Data for the program that sent the message. Users do not see it. */
    val id: String,
    val text: String,
)

/** The call that a message stands for. */
data class MessageCall(
    val state: CallPhase,
    val video: Boolean,
    val reason: CallEnd? = null,
    /** In milliseconds. */
    val duration: Long? = null,
)

/** What the user has begun to write. */
data class MessageDraft(
    val text: String = "",
    /** A restore from a backup drops it, unless it may be restricted. */
    val replyTo: Long? = null,
    val files: List<LocalFile> = emptyList(),
)

/** Oldest first. Unsent messages are at the end, unless `hasLater`. */
data class MessageList(
    val items: List<TimelineItem>,
    val hasEarlier: Boolean,
    val hasLater: Boolean,
    val loading: Boolean,
    /** The items are from the store, and the service has not confirmed them yet. */
    val stored: Boolean = false,
)

/** One reaction to a message. */
data class MessageReaction(
    val reaction: String,
    val count: Long,
    val users: List<String>,
    val mine: Boolean,
)

enum class MessageStatus(internal val word: String) {
    SENDING("sending"),
    SENT("sent"),
    FAILED("failed"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** In base64url. `set_push` takes `p256dh` and `auth`; `private_key` never leaves the device. */
class NotificationKeys(
    val p256dh: String,
    val auth: String,
    val privateKey: String,
)

/** The result of `navigator.credentials.get`. */
data class PasskeyAssertion(
    val id: String,
    val clientData: String,
    val authenticatorData: String,
    val signature: String,
)

/** The options for `navigator.credentials.get`. */
data class PasskeyRequest(
    val challenge: String,
    val rpId: String,
    val ids: List<String>,
)

/** What the two sides of a call tell each other. */
sealed interface PeerSignal {
    /** Only the caller sends it. */
    data class Offer(
        val sdp: String,
        /** The offer is that of a new peer connection, and needs a new one. */
        val fresh: Boolean? = null,
    ) : PeerSignal

    /** Answers an offer. */
    data class Answer(
        val sdp: String,
    ) : PeerSignal

    /** An ICE candidate. It follows its offer or answer. */
    data class Candidate(
        val candidate: String,
        val sdpMid: String,
        val sdpMLineIndex: Long,
    ) : PeerSignal

    /** What this side sends, at the start and after each change. */
    data class Sending(
        val muted: Boolean,
        val camera: Boolean,
        val screen: Boolean,
    ) : PeerSignal

    /** Asks the caller for an offer that restarts ICE. */
    data object Restart : PeerSignal

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : PeerSignal
}

/** A change that the service does not have. */
data class PendingChange(
    val id: String,
    val request: JsonObject,
    /** Why it was refused. Without this it waits. */
    val error: ChatError? = null,
)

enum class Permission(internal val word: String) {
    PIN("pin"),
    /** Send messages in muted groups and channels, and without slow mode. */
    SPEAK("speak"),
    /** Add users and create invites. */
    INVITE("invite"),
    /** Change the name, the announcement and attributes. */
    CHANGE_INFO("change_info"),
    /**
     * Kick, ban and mute members without this permission, recall their messages, and decide about join
     * requests.
     */
    MODERATE("moderate"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** Whether a user is there. */
data class Presence(
    val state: PresenceState,
    val lastSeen: Long? = null,
)

/** The presence of a user as others see it. */
enum class PresenceState(internal val word: String) {
    ONLINE("online"),
    AWAY("away"),
    /** The user is offline, hides the presence, or does not exist. */
    OFFLINE("offline"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** The profile of a user, which other users of the app can see. */
data class Profile(
    /** The address of a picture, in a form that the app defines. */
    val avatar: String = "",
    /** Fields that the app defines. */
    val fields: Map<String, String> = emptyMap(),
    /** The display name, one line. */
    val name: String = "",
)

/** The service that delivers notifications to a device. */
enum class PushCarrier(internal val word: String) {
    APNS("apns"),
    FCM("fcm"),
    /** A browser's push service (RFC 8030). */
    WEB("web"),
    /** The app's own backend. */
    BACKEND("backend"),
}

/** What a notification says. */
data class PushContent(
    val type: String,
    val conversation: String? = null,
    val seq: Long? = null,
    val thread: Long? = null,
    val from: String? = null,
    val name: String? = null,
    val laterId: String? = null,
    val text: String? = null,
    val badge: Long? = null,
    val quiet: Boolean = false,
    val call: ShownCall? = null,
    /** When the call stops ringing. */
    val untilMs: Long? = null,
    /** Only some members can read the message. Answer only to `from`, or not at all. */
    val restricted: Boolean = false,
)

/** Keys in the format of browsers: base64url without padding. */
class PushKeys(
    /** An uncompressed point on P-256: 65 bytes. */
    val p256dh: String,
    /** 16 bytes. */
    val auth: String,
)

/** The address of a device for notifications. */
data class PushTarget(
    val carrier: PushCarrier,
    /** The `endpoint` of a browser's subscription, or the token that the system gave the app. */
    val token: String,
    /**
     * Keys that encrypt notifications, so that only the device can read them (RFC 8291). A browser's
     * subscription has them.
     */
    val keys: PushKeys? = null,
    val quiet: QuietHours? = null,
)

/** The daily time without notifications, except for mentions. In minutes since midnight, UTC. */
data class QuietHours(
    val from: Long,
    /** If it is less than `from`, the time includes midnight. */
    val to: Long,
)

/** One of the reactions to a message. */
data class Reaction(
    val reaction: String,
    val count: Long,
    /** Some of the users with this reaction. */
    val users: List<String>,
    /** The caller has reacted so. */
    val mine: Boolean,
)

/** A message that was recalled or has expired. Its content is removed. */
data class Recalled(
    /** The user who recalled it: the author, or a member with the right to do so. */
    val by: String? = null,
    /** The message has expired. */
    val expired: Boolean? = null,
)

/** The lowest roles for some actions. */
data class Rights(
    /** Sending messages. */
    val send: Role,
    /** Adding users and creating invites. */
    val invite: Role,
    /** Changing the name, the announcement and attributes. */
    val changeInfo: Role,
)

/** A member's role in a group. The order is the rank. */
enum class Role(internal val word: String) {
    MEMBER("member"),
    ADMIN("admin"),
    OWNER("owner"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** The part of the list that a conversation is in. */
enum class Shelf(internal val word: String) {
    MAIN("main"),
    ARCHIVE("archive"),
    /** Clients show the conversation in no list and no folder. */
    HIDDEN("hidden"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

/** What the core asks of its shell. */
internal sealed interface ShellEffect {
    /** The end of a command. `value` has the type in the command's `x-result`. */
    class Result(
        val id: Long,
        val value: JsonElement? = null,
        val error: ChatError? = null,
    ) : ShellEffect

    /**
     * The new value of a `watch`, of the type in the view's `x-result`. It is missing while a profile or a
     * presence is unknown.
     */
    class View(
        val id: Long,
        val value: JsonElement? = null,
        /** What is left out of the value's `items`. Insert these in their order. */
        val kept: List<KeptItems>? = null,
    ) : ShellEffect

    /** For the app's stream of events. */
    class Event(
        val event: ChatEvent,
    ) : ShellEffect

    /** Opens a WebSocket. */
    class OpenSocket(
        val socket: Long,
        val url: String,
        /** The subprotocol to ask for. */
        val protocol: String,
    ) : ShellEffect

    /** Sends a text message. */
    class SendText(
        val socket: Long,
        val text: String,
    ) : ShellEffect

    /** Closes the WebSocket, also while it opens. It needs no answer. */
    class CloseSocket(
        val socket: Long,
    ) : ShellEffect

    /** Asks the app for a token. */
    data object GetToken : ShellEffect

    /** Asks the app for these fields and no others: the user has not agreed to more. */
    class DescribeDevice(
        val fields: List<String>,
    ) : ShellEffect

    /** Makes a request, without following redirects. */
    class Http(
        val id: Long,
        val method: String,
        val url: String,
        val headers: Map<String, String>,
        /** At most 1 MiB of a file, in base64. */
        val body: String? = null,
    ) : ShellEffect

    /** Ends a request. It needs no answer. */
    class CancelHttp(
        val id: Long,
    ) : ShellEffect

    /**
     * The store is deleted, after a logout or an erasure. The app deletes its key and its keys for
     * notifications.
     */
    data object DestroyKey : ShellEffect

    /** What only a newer version knows. */
    class Unrecognized(
        val json: JsonElement,
    ) : ShellEffect
}

/** The whole state of a call. */
data class ShownCall(
    val state: CallPhase,
    /** The caller has started with a camera. */
    val video: Boolean,
    /** Both sides must use only the relay, so that they do not learn each other's address. */
    val relayOnly: Boolean,
    val startedMs: Long,
    val answeredMs: Long? = null,
    /** The time from the answer to the end. */
    val durationMs: Long? = null,
    /** Present once the call has ended. */
    val reason: CallEnd? = null,
    /** The seat that has answered. */
    val seat: String? = null,
)

/** A poll with its counts. */
data class ShownPoll(
    val question: String,
    val options: List<String>,
    /** The number of votes for each option. */
    val counts: List<Long>,
    val voters: Long,
    /** Grows with each vote and each change of one. */
    val version: Long,
    /** The poll takes no more votes. */
    val closed: Boolean? = null,
    /** The time when the poll ends. */
    val endsMs: Long? = null,
    /** The options that the caller has chosen, counted from 0. */
    val mine: List<Long>? = null,
    /** A voter can choose several options. */
    val multiple: Boolean? = null,
    /** Members and backends see the counts, and not who voted. */
    val secret: Boolean? = null,
    /** A vote cannot be changed or taken back. */
    val voteOnce: Boolean? = null,
)

/** The answers to a thread's first message. */
data class ThreadAnswers(
    val count: Long,
    val lastSeq: Long,
    val lastTime: Long,
    val lastFrom: String? = null,
)

/** The thread with the newest answer is first. */
data class ThreadList(
    val items: List<Conversation>,
    val hasMore: Boolean,
    val loading: Boolean,
    val unread: Long,
)

/** The answers to a message. */
data class ThreadSummary(
    /** Recalled and expired answers keep their place, so they count. */
    val count: Long,
    val lastSeq: Long,
    val lastMs: Long,
    /** Missing if the caller has hidden the last answer. */
    val lastFrom: String? = null,
)

/** A message or a change, by `type`. */
sealed interface TimelineItem {
    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : TimelineItem
}

/** The totals of all conversations. */
data class Unread(
    val messages: Long,
    val mentions: Long,
    val conversations: Long,
)

/** The events that a member can read. */
enum class Visibility(internal val word: String) {
    /** All stored events. */
    ALL("all"),
    /** Events since the user joined. */
    SINCE_JOIN("since_join"),
    /** What only a newer version knows. */
    UNRECOGNIZED("unrecognized"),
}

sealed interface WireEvent {
    data class Message(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val from: String,
        val clientMsgId: String,
        /** The answers in this message's thread. Only pages of history and pins have it. */
        val answers: ThreadSummary? = null,
        /** Missing if the message was recalled. */
        val body: Body? = null,
        /** The message expires once the other user has read it. */
        val burn: Boolean? = null,
        /** Present if the message is a call. Its body is then a text that describes the call. */
        val call: ShownCall? = null,
        /** The `edited` event that set this body. */
        val editedSeq: Long? = null,
        /** The time when the message expires. */
        val expiresMs: Long? = null,
        val forwarded: Forwarded? = null,
        /**
         * Staff imported the message from another service. It is never unread, and may be older than earlier
         * events.
         */
        val imported: Boolean? = null,
        val mentions: Mentions? = null,
        /** Only these users and the author can read the message. All members can if the list is empty. */
        val onlyTo: List<String>? = null,
        val pinned: Boolean? = null,
        /** Present if the message is a poll. Its body is then a text with the question and the options. */
        val poll: ShownPoll? = null,
        val reactions: List<Reaction>? = null,
        val recalled: campanile.Recalled? = null,
        val replyTo: Long? = null,
        /** The message is an answer in the thread of the message with this `seq`. */
        val thread: Long? = null,
        /** The app's own data. It is removed with the body. */
        val metadata: JsonObject? = null,
    ) : WireEvent

    /** A message that the caller may not read or has hidden. The event only keeps its `seq`. */
    data class Hidden(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
    ) : WireEvent

    /** The message at `target` has expired. Clients remove its content. */
    data class Expired(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
    ) : WireEvent

    data class GroupCreated(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val by: String,
        val name: String,
        val members: List<String>,
    ) : WireEvent

    data class Joined(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val users: List<String>,
        val by: String,
    ) : WireEvent

    data class Left(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
    ) : WireEvent

    data class Kicked(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val by: String,
    ) : WireEvent

    data class RoleChanged(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val role: Role,
        val by: String,
    ) : WireEvent

    /** The message at `target` has a new body. The body is missing if the message was recalled later. */
    data class Edited(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val by: String,
        val clientMsgId: String,
        val body: Body? = null,
    ) : WireEvent

    /** The message at `target` was recalled. Clients remove its content. */
    data class Recalled(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val by: String,
    ) : WireEvent

    data class Reacted(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val by: String,
        val reaction: String,
        val on: Boolean,
    ) : WireEvent

    data class Pinned(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val by: String,
    ) : WireEvent

    data class Unpinned(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val by: String,
    ) : WireEvent

    data class GroupChanged(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val change: GroupChange,
        val by: String,
    ) : WireEvent

    data class Banned(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val by: String,
        val untilMs: Long? = null,
    ) : WireEvent

    data class Unbanned(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val by: String,
    ) : WireEvent

    data class Muted(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val by: String,
        val untilMs: Long? = null,
    ) : WireEvent

    data class Unmuted(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val by: String,
    ) : WireEvent

    data class NicknameChanged(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val user: String,
        val nickname: String? = null,
    ) : WireEvent

    data class Dissolved(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val by: String,
    ) : WireEvent

    /** The poll at `target` has ended with these counts. `by` is missing if its time was over. */
    data class PollClosed(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val counts: List<Long>,
        val voters: Long,
        val by: String? = null,
    ) : WireEvent

    /** Users can now find the group by its name, or no longer. */
    data class FindableChanged(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val findable: Boolean,
        val by: String,
    ) : WireEvent

    /** The call at `target` was answered, or has ended. */
    data class CallChanged(
        val conversation: String,
        val seq: Long,
        val timeMs: Long,
        val target: Long,
        val call: ShownCall,
    ) : WireEvent

    /** What only a newer version knows. */
    data class Unrecognized(
        val json: JsonElement,
    ) : WireEvent
}

/** Why the user may not write in a group now. */
data class WritingRefusal(
    /** `group_dissolved`, `muted` or `forbidden`. */
    val reason: String,
    /** The time when that ends by itself. */
    val until: Long? = null,
)
