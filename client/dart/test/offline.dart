// What is particular to Dart and needs no node: models, streams and isolates.
// It is a plain program, so that the package needs no other one.
import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:isolate';

import 'package:campanile/campanile.dart';

const bob = 'u:bob';
const patience = Duration(minutes: 2);

/// No test gets as far as this address.
Future<ChatClient> open(ChatStore store) => ChatClient.open(
  urls: ['ws://127.0.0.1/v1/connect'],
  user: 'alice',
  store: store,
  httpClient: () => throw const SocketException('no network'),
);

void expect(Object? actual, Object? expected) {
  if (jsonEncode(actual) == jsonEncode(expected)) return;
  throw StateError('${jsonEncode(actual)} is not ${jsonEncode(expected)}');
}

Future<String> errorOf(Future<void> call) => call.then(
  (_) => 'none',
  onError: (Object error) =>
      error is ChatException ? error.name : '${error.runtimeType}',
);

List<String> texts(MessageList list) => [...list.messages.map((m) => m.text)];

Future<void> newerValues(ChatStore _) async {
  const sticker = {'kind': 'sticker', 'id': 7};
  expect(Body.fromJson(sticker) as UnrecognizedBody, sticker);
  final text = Body.fromJson({'kind': 'text', 'text': 'a', 'colour': 'red'});
  expect(text == const TextBody(text: 'a'), true);
  expect(Role.fromJson('guest').name, 'unrecognized');
  expect(GroupChange.fromJson('frozen') as UnrecognizedGroupChange, 'frozen');
  final change = GroupChange.fromJson({'slow_mode_ms': 1.8e19});
  expect((change as SlowModeMsGroupChange).value > 0, true);
}

Future<void> badInput(ChatStore store) async {
  final shortKey = ChatStore(store.path, key: store.key, logoutKey: 'AAAA');
  expect(await errorOf(open(shortKey)), 'invalid_input');
  final chat = await open(store);
  final notJson = CustomBody(data: DateTime(2000));
  expect(await errorOf(chat.send(bob, notJson)), 'JsonUnsupportedObjectError');
  expect(await errorOf(chat.recall(bob, -1)), 'invalid_input');
  expect(await errorOf(chat.messages('bob').first), 'invalid_input');
  expect(await errorOf(open(store)), 'store_in_use');
  await chat.sendText(bob, 'half \ud83d');
  expect(texts(await chat.messages(bob).first), ['half \ufffd']);
  expect(await chat.profile('bob').first, null);
  await chat.connect(login: const TokenLogin());
  final end = await chat.connection.firstWhere((c) => c is ClosedConnection);
  expect((end as ClosedConnection).error?.name, 'token_failed');
  await chat.close();
}

Future<void> pausedListener(ChatStore store) async {
  final chat = await open(store);
  final lists = StreamIterator(chat.messages(bob));
  await lists.moveNext();
  await chat.sendText(bob, 'one');
  await chat.sendText(bob, 'two');
  await lists.moveNext();
  expect(texts(lists.current), ['one', 'two']);
  await chat.close();
  expect(await lists.moveNext(), false);
}

Future<void> closing(ChatStore store) async {
  var chat = await open(store);
  final waiting = errorOf(chat.waitSent(await chat.sendText(bob, 'one')));
  final calls = [
    chat.sendText(bob, 'two'),
    chat.close(),
    chat.sendText(bob, 'late'),
    chat.close(),
  ];
  expect(await calls.map(errorOf).wait, ['none', 'none', 'closed', 'none']);
  expect(await waiting, 'closed');
  chat = await open(store);
  expect(texts(await chat.messages(bob).first), ['one', 'two']);
  await chat.close();
  await ChatStore.delete(store.path);
  expect(File(store.path).existsSync(), false);
}

Future<void> drafts(ChatStore store) async {
  final picked = File('${store.path}.picked')..writeAsStringSync('plan');
  final file = LocalFile(path: picked.path, size: 4, name: 'plan', type: '');
  var chat = await open(store);
  await chat.setDraft(
    bob,
    MessageDraft(text: 'Yes', replyTo: 1, files: [file]),
  );
  await chat.close();
  picked.deleteSync();
  chat = await open(store);
  final draft = await chat.loadDraft(bob);
  expect([draft.text, draft.replyTo], ['Yes', 1]);
  await chat.sendFile(bob, draft.files.single);
  await chat.setDraft(bob, const MessageDraft());
  expect(texts(await chat.messages(bob).first), ['plan']);
  expect((await chat.loadDraft(bob)).files, <LocalFile>[]);
  await chat.close();
}

Future<void> logout(ChatStore store) async {
  Future<ChatClient> openWith(Future<void> Function() destroyKey) => open(
    ChatStore(store.path, key: ChatStore.newKey(), destroyKey: destroyKey),
  );
  var destroyed = 0;
  var chat = await openWith(() => Future(() => destroyed++));
  await chat.sendText(bob, 'one');
  final (isConfirmed, _) = await (chat.logout(), chat.close()).wait;
  expect([isConfirmed, destroyed], [false, 1]);
  expect(await errorOf(chat.sendText(bob, 'two')), 'logged_out');
  chat = await openWith(() => throw StateError('the keychain is locked'));
  expect(await errorOf(chat.logout()), 'store_failed');
}

Future<void> endedIsolate(ChatStore store) async {
  await Isolate.run(() async => (await open(store)).sendText(bob, 'one'));
  final chat = await open(store);
  expect(texts(await chat.messages(bob).first), ['one']);
  await chat.close();
}

/// Each closes while others come and go.
Future<void> manyIsolates(ChatStore store) async {
  final sent = [for (var number = 10; number < 30; number++) '$number'];
  Future<void> send(String text) => Isolate.run(() async {
    final chat = await open(store);
    await chat.sendText(bob, text);
    await chat.close();
  });
  await sent.map(send).wait;
  final chat = await open(store);
  expect(texts(await chat.messages(bob).first)..sort(), sent);
  await chat.close();
}

Future<void> logoutElsewhere(ChatStore store) async {
  var destroyed = 0;
  final chat = await open(
    ChatStore(store.path, key: store.key, destroyKey: () => destroyed++),
  );
  await chat.sendText(bob, 'one');
  final lists = chat.messages(bob).toList();
  await logOutInIsolate(store);
  expect([texts((await lists).last), destroyed], [<String>[], 0]);
  expect(await errorOf(chat.sendText(bob, 'two')), 'logged_out');
}

Future<void> logOutInIsolate(ChatStore store) =>
    Isolate.run(() async => (await open(store)).logout());

const tests = {
  "a newer node's values are read": newerValues,
  'bad input fails only its own call': badInput,
  'a paused listener gets the newest view': pausedListener,
  'closing stores what came before, and refuses the rest': closing,
  'a draft keeps its reply and its file': drafts,
  'logout waits until the key is destroyed': logout,
  "the store opens at once after the app's isolate has ended": endedIsolate,
  'isolates share a store': manyIsolates,
  'a logout in one isolate ends the chat in the others': logoutElsewhere,
};

Future<void> main() async {
  for (final MapEntry(key: name, value: test) in tests.entries) {
    final folder = Directory.systemTemp.createTempSync('campanile-');
    try {
      await test(
        ChatStore('${folder.path}/chat', key: ChatStore.newKey()),
      ).timeout(patience);
    } finally {
      folder.deleteSync(recursive: true);
    }
    print('ok $name');
  }
}
