// Made by client/phone/scripts/models from interface.json and asyncapi.json.
package campanile

import com.google.gson.JsonElement

internal fun Body.toJson(): JsonElement = when (this) {
    is Body.Text -> jsonOf("kind" to "text", "text" to text)
    is Body.Action -> jsonOf("kind" to "action", "text" to text)
    is Body.Custom -> jsonOf("kind" to "custom", "data" to data)
    is Body.Location -> jsonOf(
        "kind" to "location",
        "latitude" to latitude,
        "longitude" to longitude,
        "label" to label,
    )
    is Body.Contact -> jsonOf("kind" to "contact", "user" to user, "name" to name)
    is Body.Merged -> jsonOf(
        "kind" to "merged",
        "title" to title,
        "items" to items.map { it.toJson() },
    )
    is Body.Buttons -> jsonOf(
        "kind" to "buttons",
        "text" to text,
        "buttons" to buttons.map { it.toJson() },
    )
    is Body.Pressed -> jsonOf("kind" to "pressed", "button" to button, "text" to text)
    is Body.Image -> jsonOf(
        "kind" to "image",
        "file" to file,
        "name" to name,
        "type" to type,
        "duration_ms" to durationMs,
        "height" to height,
        "preview" to preview,
        "size" to size,
        "text" to text,
        "thumbnail" to thumbnail,
        "width" to width,
    )
    is Body.Audio -> jsonOf(
        "kind" to "audio",
        "file" to file,
        "name" to name,
        "type" to type,
        "duration_ms" to durationMs,
        "height" to height,
        "preview" to preview,
        "size" to size,
        "text" to text,
        "thumbnail" to thumbnail,
        "width" to width,
    )
    is Body.Video -> jsonOf(
        "kind" to "video",
        "file" to file,
        "name" to name,
        "type" to type,
        "duration_ms" to durationMs,
        "height" to height,
        "preview" to preview,
        "size" to size,
        "text" to text,
        "thumbnail" to thumbnail,
        "width" to width,
    )
    is Body.File -> jsonOf(
        "kind" to "file",
        "file" to file,
        "name" to name,
        "type" to type,
        "duration_ms" to durationMs,
        "height" to height,
        "preview" to preview,
        "size" to size,
        "text" to text,
        "thumbnail" to thumbnail,
        "width" to width,
    )
    is Body.Poll -> jsonOf(
        "kind" to "poll",
        "question" to question,
        "options" to options,
        "ends_in_ms" to endsInMs,
        "multiple" to multiple,
        "secret" to secret,
        "vote_once" to voteOnce,
    )
    is Body.Unrecognized -> json
}

internal fun FileKind.toJson(): JsonElement = jsonValue(word)

internal fun LocalFile.toJson(): JsonElement = jsonOf(
    "path" to path,
    "size" to size,
    "name" to name,
    "type" to type,
    "kind" to kind?.toJson(),
    "text" to text,
    "width" to width,
    "height" to height,
    "duration" to duration,
    "preview" to preview,
    "thumbnail" to thumbnail?.toJson(),
)

internal fun LocalThumbnail.toJson(): JsonElement = jsonOf("path" to path, "size" to size)

internal fun Login.toJson(): JsonElement = when (this) {
    is Login.Token -> jsonOf("type" to "token")
    is Login.Password -> jsonOf(
        "type" to "password",
        "password" to password,
        "newPassword" to newPassword,
        "code" to code,
        "passkey" to passkey?.toJson(),
    )
    is Login.Provider -> jsonOf(
        "type" to "provider",
        "ticket" to ticket,
        "verifier" to verifier,
        "code" to code,
        "passkey" to passkey?.toJson(),
    )
}

internal fun Mentions.toJson(): JsonElement = jsonOf("all" to all, "roles" to roles, "users" to users)

internal fun MergedItem.toJson(): JsonElement = jsonOf(
    "from" to from,
    "time_ms" to timeMs,
    "body" to body.toJson(),
)

internal fun MessageButton.toJson(): JsonElement = jsonOf("id" to id, "text" to text)

internal fun MessageDraft.toJson(): JsonElement = jsonOf(
    "text" to text,
    "replyTo" to replyTo,
    "files" to files.map { it.toJson() },
)

internal fun PasskeyAssertion.toJson(): JsonElement = jsonOf(
    "id" to id,
    "client_data" to clientData,
    "authenticator_data" to authenticatorData,
    "signature" to signature,
)

internal fun PeerSignal.toJson(): JsonElement = when (this) {
    is PeerSignal.Offer -> jsonOf("type" to "offer", "sdp" to sdp, "fresh" to fresh)
    is PeerSignal.Answer -> jsonOf("type" to "answer", "sdp" to sdp)
    is PeerSignal.Candidate -> jsonOf(
        "type" to "candidate",
        "candidate" to candidate,
        "sdpMid" to sdpMid,
        "sdpMLineIndex" to sdpMLineIndex,
    )
    is PeerSignal.Sending -> jsonOf(
        "type" to "sending",
        "muted" to muted,
        "camera" to camera,
        "screen" to screen,
    )
    is PeerSignal.Restart -> jsonOf("type" to "restart")
    is PeerSignal.Unrecognized -> json
}

internal fun PushCarrier.toJson(): JsonElement = jsonValue(word)

internal fun PushKeys.toJson(): JsonElement = jsonOf("p256dh" to p256dh, "auth" to auth)

internal fun PushTarget.toJson(): JsonElement = jsonOf(
    "carrier" to carrier.toJson(),
    "token" to token,
    "keys" to keys?.toJson(),
    "quiet" to quiet?.toJson(),
)

internal fun QuietHours.toJson(): JsonElement = jsonOf("from" to from, "to" to to)
