package campanile

import com.google.gson.JsonArray
import com.google.gson.JsonElement
import com.google.gson.JsonNull
import com.google.gson.JsonObject
import com.google.gson.JsonPrimitive

// Only Gson's tree is used. Without reflection, an app's shrinker may rename every model.

/** Makes a JSON object of strings, numbers, booleans, collections, maps and JSON. Null fields are left out. */
fun jsonOf(vararg fields: Pair<String, Any?>): JsonObject = JsonObject().apply {
    for ((name, value) in fields) if (value != null) add(name, jsonValue(value))
}

internal fun jsonValue(value: Any?): JsonElement = when (value) {
    null -> JsonNull.INSTANCE
    is JsonElement -> value
    is String -> JsonPrimitive(value)
    is Boolean -> JsonPrimitive(value)
    is Number -> JsonPrimitive(value)
    is Collection<*> -> JsonArray().apply { for (item in value) add(jsonValue(item)) }
    is Map<*, *> -> JsonObject().apply { for ((name, item) in value) add(name.toString(), jsonValue(item)) }
    else -> throw IllegalArgumentException("JSON cannot hold a ${value.javaClass.name}")
}

internal fun JsonElement.at(name: String): JsonElement = (this as? JsonObject)?.get(name) ?: JsonNull.INSTANCE

internal fun JsonElement.orNull(): JsonElement? = takeUnless { it.isJsonNull }

/** The service's numbers have no sign. One that is too large, as for "forever", becomes the largest `Long`. */
internal fun JsonElement.toLong(): Long = asString.toLongOrNull() ?: asDouble.toLong()

internal inline fun <T> JsonElement.toList(read: (JsonElement) -> T): List<T> = asJsonArray.map(read)

internal inline fun <T> JsonElement.toMap(read: (JsonElement) -> T): Map<String, T> =
    asJsonObject.entrySet().associate { it.key to read(it.value) }

/** The name of a union's variant is a word, or the only key of an object. */
internal fun JsonElement.variant(): String? =
    if (this is JsonObject) keySet().singleOrNull() else (this as? JsonPrimitive)?.asString
