import 'dart:async';
import 'dart:convert';
import 'dart:math';

import 'native.dart';

/// The encrypted file with one user's newest and unsent messages.
final class ChatStore {
  const ChatStore(
    this.path, {
    required this.key,
    this.destroyKey,
    this.logoutKey,
  });

  /// The file, in a folder that is not part of the phone's backup.
  final String path;

  /// A result of [newKey], which the app keeps in the Keystore or Keychain.
  final String key;

  /// Deletes [key] and the keys for notifications. It is called when the store
  /// has been deleted, after a logout or the erasure of the account.
  final FutureOr<void> Function()? destroyKey;

  /// Another result of [newKey], which is the same for all users and is never
  /// destroyed. It encrypts a logout that waits for a network.
  final String? logoutKey;

  /// Returns 32 random bytes in base64.
  static String newKey() {
    final random = Random.secure();
    return base64Encode(List.generate(32, (_) => random.nextInt(256)));
  }

  /// Deletes a store that is not open, with its unsent messages.
  static Future<void> delete(String path) =>
      callNative({'type': 'delete_store', 'path': path});
}
