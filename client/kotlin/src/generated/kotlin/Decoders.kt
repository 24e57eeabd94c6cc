// Made by client/phone/scripts/models from interface.json and asyncapi.json.
package campanile

import com.google.gson.JsonElement

internal fun JsonElement.toAttachment(): Attachment = Attachment(
    at("kind").toFileKind(),
    at("name").asString,
    at("type").asString,
    at("size").toLong(),
    at("hasThumbnail").asBoolean,
    at("caption").orNull()?.asString,
    at("width").orNull()?.toLong(),
    at("height").orNull()?.toLong(),
    at("duration").orNull()?.toLong(),
    at("preview").orNull()?.asString,
    at("progress").orNull()?.asDouble,
)

internal fun JsonElement.toBody(): Body = when (at("kind").variant()) {
    "text" -> Body.Text(at("text").asString)
    "action" -> Body.Action(at("text").asString)
    "custom" -> Body.Custom(at("data"))
    "location" -> Body.Location(
        at("latitude").asDouble,
        at("longitude").asDouble,
        at("label").orNull()?.asString ?: "",
    )
    "contact" -> Body.Contact(at("user").asString, at("name").asString)
    "merged" -> Body.Merged(
        at("title").asString,
        at("items").toList { it.toMergedItem() },
    )
    "buttons" -> Body.Buttons(
        at("text").asString,
        at("buttons").toList { it.toMessageButton() },
    )
    "pressed" -> Body.Pressed(at("button").asString, at("text").asString)
    "image" -> Body.Image(
        at("file").asString,
        at("name").asString,
        at("type").asString,
        at("duration_ms").orNull()?.toLong(),
        at("height").orNull()?.toLong(),
        at("preview").orNull()?.asString,
        at("size").orNull()?.toLong() ?: 0,
        at("text").orNull()?.asString,
        at("thumbnail").orNull()?.asString,
        at("width").orNull()?.toLong(),
    )
    "audio" -> Body.Audio(
        at("file").asString,
        at("name").asString,
        at("type").asString,
        at("duration_ms").orNull()?.toLong(),
        at("height").orNull()?.toLong(),
        at("preview").orNull()?.asString,
        at("size").orNull()?.toLong() ?: 0,
        at("text").orNull()?.asString,
        at("thumbnail").orNull()?.asString,
        at("width").orNull()?.toLong(),
    )
    "video" -> Body.Video(
        at("file").asString,
        at("name").asString,
        at("type").asString,
        at("duration_ms").orNull()?.toLong(),
        at("height").orNull()?.toLong(),
        at("preview").orNull()?.asString,
        at("size").orNull()?.toLong() ?: 0,
        at("text").orNull()?.asString,
        at("thumbnail").orNull()?.asString,
        at("width").orNull()?.toLong(),
    )
    "file" -> Body.File(
        at("file").asString,
        at("name").asString,
        at("type").asString,
        at("duration_ms").orNull()?.toLong(),
        at("height").orNull()?.toLong(),
        at("preview").orNull()?.asString,
        at("size").orNull()?.toLong() ?: 0,
        at("text").orNull()?.asString,
        at("thumbnail").orNull()?.asString,
        at("width").orNull()?.toLong(),
    )
    "poll" -> Body.Poll(
        at("question").asString,
        at("options").toList { it.asString },
        at("ends_in_ms").orNull()?.toLong(),
        at("multiple").orNull()?.asBoolean,
        at("secret").orNull()?.asBoolean,
        at("vote_once").orNull()?.asBoolean,
    )
    else -> Body.Unrecognized(this)
}

internal fun JsonElement.toCallEnd(): CallEnd =
    CallEnd.entries.find { it.word == asString } ?: CallEnd.UNRECOGNIZED

internal fun JsonElement.toCallPhase(): CallPhase =
    CallPhase.entries.find { it.word == asString } ?: CallPhase.UNRECOGNIZED

internal fun JsonElement.toCallState(): CallState = CallState(
    at("available").asBoolean,
    at("loading").asBoolean,
    at("call").orNull()?.toCurrentCall(),
)

internal fun JsonElement.toChange(): Change = Change(
    at("id").asString,
    at("conversation").asString,
    at("seq").toLong(),
    at("time").toLong(),
    at("event").toWireEvent(),
)

internal fun JsonElement.toChatError(): ChatError = ChatError(
    at("name").asString,
    at("code").toLong(),
    at("message").asString,
    at("retryAfter").orNull()?.toLong(),
    at("traceId").orNull()?.asString,
    at("user").orNull()?.asString,
    at("factor").orNull()?.toFactorOffer(),
)

internal fun JsonElement.toChatEvent(): ChatEvent = when (at("type").variant()) {
    "message" -> ChatEvent.Message(at("message").toMessage())
    "store_failed" -> ChatEvent.StoreFailed(at("error").toChatError())
    "signal" -> ChatEvent.Signal(
        at("conversation").asString,
        at("from").asString,
        at("body"),
    )
    "call_signal" -> ChatEvent.CallSignal(at("signal").toPeerSignal())
    "stream" -> ChatEvent.Stream(
        at("conversation").asString,
        at("from").asString,
        at("id").asString,
        at("offset").toLong(),
        at("text").asString,
    )
    else -> ChatEvent.Unrecognized(this)
}

internal fun JsonElement.toConnection(): Connection = when (at("status").variant()) {
    "connecting" -> Connection.Connecting
    "online" -> Connection.Online(
        at("app").asString,
        at("node").toLong(),
        at("epoch").toLong(),
        at("limits").toLimits(),
        at("clockOffset").toLong(),
    )
    "recovering" -> Connection.Recovering(at("reason").asString, at("retryAt").orNull()?.toLong())
    "closed" -> Connection.Closed(at("reason").asString, at("error").orNull()?.toChatError())
    else -> Connection.Unrecognized(this)
}

internal fun JsonElement.toConversation(): Conversation = Conversation(
    at("id").asString,
    at("kind").toConversationKind(),
    at("title").asString,
    at("activeAt").toLong(),
    at("unread").toLong(),
    at("mentions").toLong(),
    at("read").toLong(),
    at("peerRead").toLong(),
    at("head").toLong(),
    at("role").toRole(),
    at("members").toLong(),
    at("pinned").asBoolean,
    at("mutedUntil").toLong(),
    at("shelf").toShelf(),
    at("typing").toList { it.asString },
    at("peer").orNull()?.asString,
    at("avatar").orNull()?.asString,
    at("lastMessage").orNull()?.toMessage(),
    at("conversation").orNull()?.asString,
    at("thread").orNull()?.toLong(),
    at("first").orNull()?.toMessage(),
    at("count").orNull()?.toLong(),
    at("following").orNull()?.asBoolean ?: false,
    at("error").orNull()?.toChatError(),
    at("attributes").orNull()?.toMap { it.asString },
    at("others").orNull()?.toList { it.asString },
    at("readOnly").orNull()?.toWritingRefusal(),
)

internal fun JsonElement.toConversationKind(): ConversationKind =
    ConversationKind.entries.find { it.word == asString } ?: ConversationKind.UNRECOGNIZED

internal fun JsonElement.toConversationList(): ConversationList = ConversationList(
    at("items").toList { it.toConversation() },
    at("hasMore").asBoolean,
    at("loading").asBoolean,
    at("stored").orNull()?.asBoolean ?: false,
    at("full").orNull()?.asBoolean ?: false,
)

internal fun JsonElement.toCurrentCall(): CurrentCall = CurrentCall(
    at("conversation").asString,
    at("peer").asString,
    at("outgoing").asBoolean,
    at("video").asBoolean,
    at("status").toCurrentCallStatus(),
    at("relayOnly").asBoolean,
    at("seq").orNull()?.toLong(),
    at("answeredAt").orNull()?.toLong(),
    at("reason").orNull()?.toCurrentCallReason(),
    at("error").orNull()?.toChatError(),
)

internal fun JsonElement.toCurrentCallReason(): CurrentCallReason =
    CurrentCallReason.entries.find { it.word == asString } ?: CurrentCallReason.UNRECOGNIZED

internal fun JsonElement.toCurrentCallStatus(): CurrentCallStatus =
    CurrentCallStatus.entries.find { it.word == asString } ?: CurrentCallStatus.UNRECOGNIZED

internal fun JsonElement.toFactorOffer(): FactorOffer = FactorOffer(
    at("code").asBoolean,
    at("recovery").asBoolean,
    at("passkey").orNull()?.toPasskeyRequest(),
)

internal fun JsonElement.toFileKind(): FileKind =
    FileKind.entries.find { it.word == asString } ?: FileKind.UNRECOGNIZED

internal fun JsonElement.toForwarded(): Forwarded = Forwarded(
    at("from").asString,
    at("conversation").orNull()?.asString,
    at("seq").orNull()?.toLong(),
)

internal fun JsonElement.toGroupChange(): GroupChange = when (variant()) {
    "name" -> GroupChange.Name(at("name").asString)
    "announcement" -> GroupChange.Announcement(at("announcement").asString)
    "attribute" -> GroupChange.Attribute(
        at("attribute").at("key").asString,
        at("attribute").at("value").orNull()?.asString,
    )
    "join" -> GroupChange.Join(at("join").toJoinMode())
    "history" -> GroupChange.History(at("history").toVisibility())
    "mute_all" -> GroupChange.MuteAll(at("mute_all").asBoolean)
    "slow_mode_ms" -> GroupChange.SlowModeMs(at("slow_mode_ms").toLong())
    "rights" -> GroupChange.Rights(at("rights").toRights())
    "mute_all_for_ms" -> GroupChange.MuteAllForMs(at("mute_all_for_ms").toLong())
    "permissions" -> GroupChange.Permissions(
        at("permissions").at("set").asString,
        at("permissions").at("may").toList { it.toPermission() },
        at("permissions").at("users").toList { it.asString },
    )
    "findable" -> GroupChange.Findable(at("findable").asBoolean)
    else -> GroupChange.Unrecognized(this)
}

internal fun JsonElement.toIceServer(): IceServer = IceServer(
    at("urls").toList { it.asString },
    at("credential").orNull()?.asString,
    at("username").orNull()?.asString,
)

internal fun JsonElement.toJoinMode(): JoinMode =
    JoinMode.entries.find { it.word == asString } ?: JoinMode.UNRECOGNIZED

internal fun JsonElement.toKeptItems(): KeptItems = KeptItems(
    at("at").toLong(),
    at("from").toLong(),
    at("count").toLong(),
)

internal fun JsonElement.toLimits(): Limits = Limits(
    at("frame_bytes").toLong(),
    at("text_bytes").toLong(),
    at("body_bytes").toLong(),
    at("in_flight").toLong(),
    at("heartbeat_ms").toLong(),
    at("history_page").toLong(),
    at("list_page").toLong(),
    at("invite_users").toLong(),
    at("dedupe_window_ms").toLong(),
    at("edit_window_ms").toLong(),
    at("recall_window_ms").toLong(),
    at("file_bytes").orNull()?.toLong() ?: 0,
    at("followed_threads").orNull()?.toLong() ?: 0,
    at("rows_at_once").orNull()?.toLong(),
    at("keeps_messages").orNull()?.asBoolean,
)

internal fun JsonElement.toLocalFile(): LocalFile = LocalFile(
    at("path").asString,
    at("size").toLong(),
    at("name").asString,
    at("type").asString,
    at("kind").orNull()?.toFileKind(),
    at("text").orNull()?.asString,
    at("width").orNull()?.toLong(),
    at("height").orNull()?.toLong(),
    at("duration").orNull()?.toLong(),
    at("preview").orNull()?.asString,
    at("thumbnail").orNull()?.toLocalThumbnail(),
)

internal fun JsonElement.toLocalThumbnail(): LocalThumbnail = LocalThumbnail(at("path").asString, at("size").toLong())

internal fun JsonElement.toMentions(): Mentions = Mentions(
    at("all").orNull()?.asBoolean ?: false,
    at("roles").orNull()?.toList { it.asString } ?: emptyList(),
    at("users").orNull()?.toList { it.asString } ?: emptyList(),
)

internal fun JsonElement.toMergedItem(): MergedItem = MergedItem(
    at("from").asString,
    at("time_ms").toLong(),
    at("body").toBody(),
)

internal fun JsonElement.toMessage(): Message = Message(
    at("id").asString,
    at("conversation").asString,
    at("from").asString,
    at("time").toLong(),
    at("text").asString,
    at("status").toMessageStatus(),
    at("edited").asBoolean,
    at("pinned").asBoolean,
    at("reactions").toList { it.toMessageReaction() },
    at("seq").orNull()?.toLong(),
    at("attachment").orNull()?.toAttachment(),
    at("body").orNull()?.toBody(),
    at("error").orNull()?.toChatError(),
    at("recalledBy").orNull()?.asString,
    at("replyTo").orNull()?.toLong(),
    at("thread").orNull()?.toLong(),
    at("answers").orNull()?.toThreadAnswers(),
    at("threadless").orNull()?.asBoolean ?: false,
    at("mentions").orNull()?.toMentions(),
    at("forwardedFrom").orNull()?.asString,
    at("imported").orNull()?.asBoolean ?: false,
    at("expiresAt").orNull()?.toLong(),
    at("call").orNull()?.toMessageCall(),
    at("notStored").orNull()?.asBoolean ?: false,
    at("onlyTo").orNull()?.toList { it.asString },
)

internal fun JsonElement.toMessageButton(): MessageButton = MessageButton(at("id").asString, at("text").asString)

internal fun JsonElement.toMessageCall(): MessageCall = MessageCall(
    at("state").toCallPhase(),
    at("video").asBoolean,
    at("reason").orNull()?.toCallEnd(),
    at("duration").orNull()?.toLong(),
)

internal fun JsonElement.toMessageDraft(): MessageDraft = MessageDraft(
    at("text").orNull()?.asString ?: "",
    at("replyTo").orNull()?.toLong(),
    at("files").orNull()?.toList { it.toLocalFile() } ?: emptyList(),
)

internal fun JsonElement.toMessageList(): MessageList = MessageList(
    at("items").toList { it.toTimelineItem() },
    at("hasEarlier").asBoolean,
    at("hasLater").asBoolean,
    at("loading").asBoolean,
    at("stored").orNull()?.asBoolean ?: false,
)

internal fun JsonElement.toMessageReaction(): MessageReaction = MessageReaction(
    at("reaction").asString,
    at("count").toLong(),
    at("users").toList { it.asString },
    at("mine").asBoolean,
)

internal fun JsonElement.toMessageStatus(): MessageStatus =
    MessageStatus.entries.find { it.word == asString } ?: MessageStatus.UNRECOGNIZED

internal fun JsonElement.toNotificationKeys(): NotificationKeys = NotificationKeys(
    at("p256dh").asString,
    at("auth").asString,
    at("private_key").asString,
)

internal fun JsonElement.toPasskeyRequest(): PasskeyRequest = PasskeyRequest(
    at("challenge").asString,
    at("rp_id").asString,
    at("ids").toList { it.asString },
)

internal fun JsonElement.toPeerSignal(): PeerSignal = when (at("type").variant()) {
    "offer" -> PeerSignal.Offer(at("sdp").asString, at("fresh").orNull()?.asBoolean)
    "answer" -> PeerSignal.Answer(at("sdp").asString)
    "candidate" -> PeerSignal.Candidate(
        at("candidate").asString,
        at("sdpMid").asString,
        at("sdpMLineIndex").toLong(),
    )
    "sending" -> PeerSignal.Sending(
        at("muted").asBoolean,
        at("camera").asBoolean,
        at("screen").asBoolean,
    )
    "restart" -> PeerSignal.Restart
    else -> PeerSignal.Unrecognized(this)
}

internal fun JsonElement.toPendingChange(): PendingChange = PendingChange(
    at("id").asString,
    at("request").asJsonObject,
    at("error").orNull()?.toChatError(),
)

internal fun JsonElement.toPermission(): Permission =
    Permission.entries.find { it.word == asString } ?: Permission.UNRECOGNIZED

internal fun JsonElement.toPresence(): Presence = Presence(
    at("state").toPresenceState(),
    at("lastSeen").orNull()?.toLong(),
)

internal fun JsonElement.toPresenceState(): PresenceState =
    PresenceState.entries.find { it.word == asString } ?: PresenceState.UNRECOGNIZED

internal fun JsonElement.toProfile(): Profile = Profile(
    at("avatar").orNull()?.asString ?: "",
    at("fields").orNull()?.toMap { it.asString } ?: emptyMap(),
    at("name").orNull()?.asString ?: "",
)

internal fun JsonElement.toPushContent(): PushContent = PushContent(
    at("type").asString,
    at("conversation").orNull()?.asString,
    at("seq").orNull()?.toLong(),
    at("thread").orNull()?.toLong(),
    at("from").orNull()?.asString,
    at("name").orNull()?.asString,
    at("later_id").orNull()?.asString,
    at("text").orNull()?.asString,
    at("badge").orNull()?.toLong(),
    at("quiet").orNull()?.asBoolean ?: false,
    at("call").orNull()?.toShownCall(),
    at("until_ms").orNull()?.toLong(),
    at("restricted").orNull()?.asBoolean ?: false,
)

internal fun JsonElement.toReaction(): Reaction = Reaction(
    at("reaction").asString,
    at("count").toLong(),
    at("users").toList { it.asString },
    at("mine").asBoolean,
)

internal fun JsonElement.toRecalled(): Recalled = Recalled(
    at("by").orNull()?.asString,
    at("expired").orNull()?.asBoolean,
)

internal fun JsonElement.toRights(): Rights = Rights(
    at("send").toRole(),
    at("invite").toRole(),
    at("change_info").toRole(),
)

internal fun JsonElement.toRole(): Role =
    Role.entries.find { it.word == asString } ?: Role.UNRECOGNIZED

internal fun JsonElement.toShelf(): Shelf =
    Shelf.entries.find { it.word == asString } ?: Shelf.UNRECOGNIZED

internal fun JsonElement.toShellEffect(): ShellEffect = when (at("type").variant()) {
    "result" -> ShellEffect.Result(
        at("id").toLong(),
        at("value").orNull(),
        at("error").orNull()?.toChatError(),
    )
    "view" -> ShellEffect.View(
        at("id").toLong(),
        at("value").orNull(),
        at("kept").orNull()?.toList { it.toKeptItems() },
    )
    "event" -> ShellEffect.Event(at("event").toChatEvent())
    "open_socket" -> ShellEffect.OpenSocket(
        at("socket").toLong(),
        at("url").asString,
        at("protocol").asString,
    )
    "send_text" -> ShellEffect.SendText(at("socket").toLong(), at("text").asString)
    "close_socket" -> ShellEffect.CloseSocket(at("socket").toLong())
    "get_token" -> ShellEffect.GetToken
    "describe_device" -> ShellEffect.DescribeDevice(at("fields").toList { it.asString })
    "http" -> ShellEffect.Http(
        at("id").toLong(),
        at("method").asString,
        at("url").asString,
        at("headers").toMap { it.asString },
        at("body").orNull()?.asString,
    )
    "cancel_http" -> ShellEffect.CancelHttp(at("id").toLong())
    "destroy_key" -> ShellEffect.DestroyKey
    else -> ShellEffect.Unrecognized(this)
}

internal fun JsonElement.toShownCall(): ShownCall = ShownCall(
    at("state").toCallPhase(),
    at("video").asBoolean,
    at("relay_only").asBoolean,
    at("started_ms").toLong(),
    at("answered_ms").orNull()?.toLong(),
    at("duration_ms").orNull()?.toLong(),
    at("reason").orNull()?.toCallEnd(),
    at("seat").orNull()?.asString,
)

internal fun JsonElement.toShownPoll(): ShownPoll = ShownPoll(
    at("question").asString,
    at("options").toList { it.asString },
    at("counts").toList { it.toLong() },
    at("voters").toLong(),
    at("version").toLong(),
    at("closed").orNull()?.asBoolean,
    at("ends_ms").orNull()?.toLong(),
    at("mine").orNull()?.toList { it.toLong() },
    at("multiple").orNull()?.asBoolean,
    at("secret").orNull()?.asBoolean,
    at("vote_once").orNull()?.asBoolean,
)

internal fun JsonElement.toThreadAnswers(): ThreadAnswers = ThreadAnswers(
    at("count").toLong(),
    at("lastSeq").toLong(),
    at("lastTime").toLong(),
    at("lastFrom").orNull()?.asString,
)

internal fun JsonElement.toThreadList(): ThreadList = ThreadList(
    at("items").toList { it.toConversation() },
    at("hasMore").asBoolean,
    at("loading").asBoolean,
    at("unread").toLong(),
)

internal fun JsonElement.toThreadSummary(): ThreadSummary = ThreadSummary(
    at("count").toLong(),
    at("last_seq").toLong(),
    at("last_ms").toLong(),
    at("last_from").orNull()?.asString,
)

internal fun JsonElement.toTimelineItem(): TimelineItem = when (at("type").variant()) {
    "message" -> toMessage()
    "change" -> toChange()
    else -> TimelineItem.Unrecognized(this)
}

internal fun JsonElement.toUnread(): Unread = Unread(
    at("messages").toLong(),
    at("mentions").toLong(),
    at("conversations").toLong(),
)

internal fun JsonElement.toVisibility(): Visibility =
    Visibility.entries.find { it.word == asString } ?: Visibility.UNRECOGNIZED

internal fun JsonElement.toWireEvent(): WireEvent = when (at("event").variant()) {
    "message" -> WireEvent.Message(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("from").asString,
        at("client_msg_id").asString,
        at("answers").orNull()?.toThreadSummary(),
        at("body").orNull()?.toBody(),
        at("burn").orNull()?.asBoolean,
        at("call").orNull()?.toShownCall(),
        at("edited_seq").orNull()?.toLong(),
        at("expires_ms").orNull()?.toLong(),
        at("forwarded").orNull()?.toForwarded(),
        at("imported").orNull()?.asBoolean,
        at("mentions").orNull()?.toMentions(),
        at("only_to").orNull()?.toList { it.asString },
        at("pinned").orNull()?.asBoolean,
        at("poll").orNull()?.toShownPoll(),
        at("reactions").orNull()?.toList { it.toReaction() },
        at("recalled").orNull()?.toRecalled(),
        at("reply_to").orNull()?.toLong(),
        at("thread").orNull()?.toLong(),
        at("metadata").orNull()?.asJsonObject,
    )
    "hidden" -> WireEvent.Hidden(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
    )
    "expired" -> WireEvent.Expired(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
    )
    "group_created" -> WireEvent.GroupCreated(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("by").asString,
        at("name").asString,
        at("members").toList { it.asString },
    )
    "joined" -> WireEvent.Joined(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("users").toList { it.asString },
        at("by").asString,
    )
    "left" -> WireEvent.Left(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
    )
    "kicked" -> WireEvent.Kicked(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("by").asString,
    )
    "role_changed" -> WireEvent.RoleChanged(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("role").toRole(),
        at("by").asString,
    )
    "edited" -> WireEvent.Edited(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("by").asString,
        at("client_msg_id").asString,
        at("body").orNull()?.toBody(),
    )
    "recalled" -> WireEvent.Recalled(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("by").asString,
    )
    "reacted" -> WireEvent.Reacted(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("by").asString,
        at("reaction").asString,
        at("on").asBoolean,
    )
    "pinned" -> WireEvent.Pinned(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("by").asString,
    )
    "unpinned" -> WireEvent.Unpinned(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("by").asString,
    )
    "group_changed" -> WireEvent.GroupChanged(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("change").toGroupChange(),
        at("by").asString,
    )
    "banned" -> WireEvent.Banned(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("by").asString,
        at("until_ms").orNull()?.toLong(),
    )
    "unbanned" -> WireEvent.Unbanned(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("by").asString,
    )
    "muted" -> WireEvent.Muted(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("by").asString,
        at("until_ms").orNull()?.toLong(),
    )
    "unmuted" -> WireEvent.Unmuted(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("by").asString,
    )
    "nickname_changed" -> WireEvent.NicknameChanged(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("user").asString,
        at("nickname").orNull()?.asString,
    )
    "dissolved" -> WireEvent.Dissolved(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("by").asString,
    )
    "poll_closed" -> WireEvent.PollClosed(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("counts").toList { it.toLong() },
        at("voters").toLong(),
        at("by").orNull()?.asString,
    )
    "findable_changed" -> WireEvent.FindableChanged(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("findable").asBoolean,
        at("by").asString,
    )
    "call_changed" -> WireEvent.CallChanged(
        at("conversation").asString,
        at("seq").toLong(),
        at("time_ms").toLong(),
        at("target").toLong(),
        at("call").toShownCall(),
    )
    else -> WireEvent.Unrecognized(this)
}

internal fun JsonElement.toWritingRefusal(): WritingRefusal = WritingRefusal(at("reason").asString, at("until").orNull()?.toLong())
