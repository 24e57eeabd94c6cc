// The driver of client/phone/acceptance, whose README.md has the protocol.
import 'dart:convert';
import 'dart:io';
import 'dart:isolate';

import 'package:campanile/campanile.dart';

typedef Json = Map<String, Object?>;

ChatClient? opened;
ChatClient get chat => opened!;

/// With a port, it is the handler of a notification, in another engine.
Future<void> main(List<String> arguments, [Object? port]) => port is SendPort
    ? reply(jsonDecode(arguments.single) as Json, port)
    : serve();

Future<void> serve() => stdin
    .transform(utf8.decoder)
    .transform(const LineSplitter())
    .forEach((line) => answer(jsonDecode(line) as Json))
    .whenComplete(() => opened?.close());

void say(Json line) => stdout.add(utf8.encode('${jsonEncode(line)}\n'));

Future<void> show<T>(
  String view,
  Stream<T> values,
  Object? Function(T) project,
) async {
  values.listen((value) => say({'view': view, 'value': project(value)}));
}

Future<void> answer(Json command) async {
  try {
    say({
      're': command['id'],
      'ok': await (perform(command) as Future<Object?>?),
    });
  } on ChatException catch (error) {
    say({'re': command['id'], 'error': error.name, 'message': error.message});
  }
}

Object? perform(Json command) {
  String text(String name) => command[name] as String;
  late final to = text('conversation');
  late final seq = command['seq'] as int;
  late final file = File(text('path'));
  final thread = command['thread'] as int?;
  return switch (command['do']) {
    'open' => open(command),
    'reply' => replyElsewhere(command),
    'end_handler' => Future(() => handler!.kill(priority: Isolate.immediate)),
    'close' => opened?.close(),
    'logout' => chat.logout(),
    'watch' => show(text('view'), chat.messages(to, thread: thread), messages),
    'watch_threads' => show('threads', chat.threads, threads),
    'watch_presence' => show(
      'presence',
      chat.presence(text('user')),
      (presence) => presence?.state.name,
    ),
    'load_earlier' => chat.loadEarlier(to, thread: thread),
    'mark_read' => chat.markRead(to, thread: thread),
    'typing' => chat.typing(to),
    'send' => chat.sendText(to, text('text'), thread: thread),
    'send_file' =>
      chat
          .sendFile(
            to,
            LocalFile(
              path: file.path,
              size: file.lengthSync(),
              name: text('name'),
              type: text('type'),
            ),
          )
          .then(chat.waitSent),
    'download' =>
      chat.download(to, seq).pipe(file.openWrite()).then((_) => null),
    'edit' => chat.edit(to, seq, TextBody(text: text('text'))),
    'recall' => chat.recall(to, seq),
    'react' => chat.react(to, seq, text('reaction'), on: true),
    'enable_push' => enablePush(text('token')),
    'decrypt' => decrypt(command['keys'] as Json, text('sealed')),
    'start_call' => chat.startCall(text('user')),
    'answer_call' => chat.answerCall(),
    'hang_up' => chat.hangUp(),
    'call_servers' => chat.callServers().then(
      (all) => {'urls': all.expand((one) => one.urls).toList()},
    ),
    'send_offer' => chat.sendCallSignal(OfferPeerSignal(sdp: text('sdp'))),
    'request' => chat.request(command['frame'] as Json),
    final other => throw ArgumentError.value(other, 'do'),
  };
}

Isolate? handler;

Future<void> replyElsewhere(Json command) async {
  final port = ReceivePort();
  handler = await Isolate.spawnUri(Platform.script, [
    jsonEncode(command),
  ], port.sendPort);
  await port.first;
}

Future<void> reply(Json command, SendPort done) async {
  final chat = await openClient(command);
  await chat.connect(login: const TokenLogin());
  await chat.sendText(
    command['conversation'] as String,
    command['text'] as String,
  );
  await chat.waitAllSent(60000);
  if (command['stays'] != true) await chat.close();
  done.send(null);
}

Future<ChatClient> openClient(Json options) {
  final trust = SecurityContext();
  if (options['ca'] case final String path) trust.setTrustedCertificates(path);
  return ChatClient.open(
    urls: (options['urls'] as List<Object?>).cast(),
    user: options['user'] as String,
    getToken: () => options['token'] as String,
    store: ChatStore(
      '${options['directory']}/chat',
      key: options['key'] as String,
    ),
    device: Reporter(),
    threads: true,
    httpClient: () => HttpClient(context: trust),
  );
}

Future<void> open(Json options) async {
  opened = await openClient(options);
  await show('connection', chat.connection, connection);
  await show('list', chat.conversations, conversations);
  await show('unread', chat.unread, (unread) => unread.messages);
  await show('call', chat.calls, callStatus);
  await show('answer', chat.events, answerOf);
  await chat.connect(login: const TokenLogin());
}

Future<NotificationKeys> enablePush(String token) async {
  final keys = await makeNotificationKeys();
  await chat.setPush(
    push: PushTarget(
      carrier: PushCarrier.backend,
      token: token,
      keys: keys.publicKeys,
    ),
  );
  return keys;
}

Future<Json> decrypt(Json keys, String sealed) async {
  final push = await NotificationKeys.fromJson(keys).decrypt(sealed);
  return {
    'conversation': push.conversation,
    'from': push.from,
    'text': push.text,
  };
}

String? callStatus(CallState state) =>
    state.call?.reason?.name ?? state.call?.status.name;

String? answerOf(ChatEvent event) => switch (event) {
  CallSignalChatEvent(signal: AnswerPeerSignal(:final sdp)) => sdp,
  _ => null,
};

Json connection(Connection state) => switch (state) {
  OnlineConnection(:final node) => {'status': 'online', 'node': node},
  ClosedConnection(:final error) => {'status': 'closed', 'error': error?.name},
  _ => state.toJson() as Json,
};

List<Json> conversations(ConversationList list) => [
  for (final row in list.items)
    {
      'id': row.id,
      'title': row.title,
      'unread': row.unread,
      'peer_read': row.peerRead,
      'typing': row.typing,
      'last': row.lastMessage?.text,
    },
];

List<Json> threads(ThreadList list) => [
  for (final Conversation(:conversation, :thread, :unread) in list.items)
    {'conversation': conversation, 'thread': thread, 'unread': unread},
];

Json messages(MessageList list) => {
  'has_earlier': list.hasEarlier,
  'items': [
    for (final item in list.messages)
      {
        'seq': item.seq,
        'from': item.from,
        'text': item.text,
        'status': item.status.name,
        'edited': item.edited,
        'recalled': item.recalledBy != null,
        'reactions': {
          for (final one in item.reactions) one.reaction: one.count,
        },
        'answers': item.answers?.count,
      },
  ],
};

/// It offers the model unasked, which must not leave without consent.
final class Reporter implements DeviceReporter {
  @override
  final appId = 'org.example.driver';
  @override
  final appVersion = '1.2.3';
  @override
  final appSignature = 'ab12';
  @override
  Map<String, String> describe(Set<String> fields) => {'model': 'Driver 9'};
}
