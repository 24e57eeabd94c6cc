import 'dart:async';
import 'dart:io';

import 'device.dart';
import 'json.dart';
import 'models.g.dart';
import 'native.dart';
import 'session.dart';
import 'store.dart';
import 'worker.dart';

part 'commands.g.dart';

/// One user on one device.
///
/// A conversation is named by its id, or by `u:bob` if it is the private one
/// with the user `bob`. Streams of views begin with the present value, and take
/// any number of listeners. Failures are [ChatException]s.
final class ChatClient extends ChatCommands {
  ChatClient._(super._session, this.user) : super._();

  static final _stores = <String>{};

  /// Opens the [store]. Views show what it has, also before [connect].
  ///
  /// Isolates that open the same store share one connection and one outbox.
  /// It stays connected while any of them wants that.
  ///
  /// [urls] are like `wss://chat.example.org/v1/connect`. A store belongs to
  /// the first one, the [app] and the [user]. If that address changes, pass the
  /// old one as [service]. Without a store, everything stays in memory. With
  /// [threads], answers are kept out of their conversation.
  ///
  /// [getToken] asks the app's backend, for a [TokenLogin]. [httpClient] makes
  /// a new client at each call, such as one with a proxy or a private authority.
  static Future<ChatClient> open({
    required List<String> urls,
    required String user,
    String app = 'main',
    String? service,
    ChatStore? store,
    FutureOr<String> Function()? getToken,
    DeviceReporter? device,
    String? deviceName,
    bool threads = false,
    HttpClient Function() httpClient = HttpClient.new,
  }) async {
    if (store != null && !_stores.add(store.path)) {
      throw failure(
        'store_in_use',
        'this isolate has opened the store already',
      );
    }
    void release() => _stores.remove(store?.path);
    final worker =
        await Worker.open({
          'urls': urls,
          'user': user,
          'app': app,
          'service': ?service,
          if (store != null)
            'store': {
              'path': store.path,
              'key': store.key,
              'logoutKey': ?store.logoutKey,
            },
          'platform': Platform.isAndroid || Platform.isIOS
              ? Platform.operatingSystem
              : 'desktop',
          'deviceName': ?deviceName,
          'threads': threads,
        }).onError<Object>((error, trace) {
          release();
          Error.throwWithStackTrace(error, trace);
        });
    final session = Session(
      worker,
      httpClient: httpClient,
      getToken: getToken,
      device: device,
      destroyKey: store?.destroyKey,
      onRelease: release,
    );
    return ChatClient._(session, user);
  }

  /// The user's id.
  final String user;

  /// What happens once, such as a new message or a failure of the store.
  Stream<ChatEvent> get events => _session.events.stream;

  /// Like [send], for a text.
  Future<String> sendText(
    String conversation,
    String text, {
    int? thread,
    int? replyTo,
    Mentions? mentions,
  }) => send(
    conversation,
    TextBody(text: text),
    thread: thread,
    replyTo: replyTo,
    mentions: mentions,
  );

  /// The bytes of a message's file. They are not stored.
  Stream<List<int>> download(
    String conversation,
    int seq, {
    bool thumbnail = false,
  }) async* {
    const silence = Duration(seconds: 60);
    final url = await fileUrl(conversation, seq, thumbnail: thumbnail);
    final http = _session.httpClient();
    try {
      final request = await http.getUrl(Uri.parse(url)).timeout(silence);
      final response = await request.close().timeout(silence);
      final status = response.statusCode;
      if (status != HttpStatus.ok) {
        final name = status == HttpStatus.notFound
            ? 'file_not_found'
            : 'unavailable';
        throw failure(name, 'the download was answered with status $status');
      }
      await for (final bytes in response.timeout(silence)) {
        yield bytes;
      }
    } on ChatException {
      rethrow;
    } on Exception catch (error) {
      // Its address would let a reader of the app's log fetch the file.
      final cause = error is HttpException ? error.message : error;
      throw failure('unavailable', 'the download failed: $cause');
    } finally {
      http.close(force: true);
    }
  }

  /// Ends the connection and all streams, and releases the store, unless
  /// another isolate uses it. Unsent messages stay in it.
  Future<void> close() => _session.close();
}

/// For apps that do not show changes of a group between its messages.
extension MessagesOnly on MessageList {
  /// The [items] that are messages.
  Iterable<Message> get messages => items.whereType();
}
