import 'dart:convert';

typedef Json = Map<String, Object?>;

/// A value of the chat. Two are equal if their type and their JSON are.
abstract base class ChatModel {
  const ChatModel();

  /// The value as `jsonEncode` takes it.
  Object? toJson();

  @override
  bool operator ==(Object other) =>
      identical(this, other) ||
      other.runtimeType == runtimeType && jsonEncode(other) == jsonEncode(this);

  @override
  int get hashCode => jsonEncode(this).hashCode;
}

/// Numbers from 2^63 on, which other users can send, are parsed as doubles.
int readInt(Object? json) => (json as num).toInt();

List<T> readList<T>(Object? json, T Function(Object?) read) =>
    List.unmodifiable((json as List<Object?>).map(read));

Map<String, T> readMap<T>(Object? json, T Function(Object?) read) =>
    Map.unmodifiable((json as Json).map((k, v) => MapEntry(k, read(v))));
