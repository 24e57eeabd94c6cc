import 'json.dart';
import 'models.g.dart';
import 'native.dart';

/// Makes keys for notifications. Keep them beside the store's key.
Future<NotificationKeys> makeNotificationKeys() async =>
    NotificationKeys.fromJson(await callNative({'type': 'make_push_keys'}));

/// What an app does with its keys for notifications.
extension NotificationDecryption on NotificationKeys {
  /// The part that the service gets, as [PushTarget.keys].
  PushKeys get publicKeys => PushKeys(p256dh: p256dh, auth: auth);

  /// Decrypts the field `campanile` of a notification. It needs no client and
  /// no store. Throws a [ChatException] if it is not for these keys.
  Future<PushContent> decrypt(String data) async {
    final result = await callNative({
      'type': 'decrypt_push',
      'private_key': privateKey,
      'auth': auth,
      'data': data,
    });
    return PushContent.fromJson(result['notification'] as Json);
  }
}
