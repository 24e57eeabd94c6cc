import 'dart:convert';
import 'dart:io';

import 'package:campanile/campanile.dart';

Future<void> main(List<String> arguments) async {
  final [url, user, peer, directory] = arguments;
  final env = Platform.environment;
  final chat = await ChatClient.open(
    urls: [url],
    user: user,
    getToken: () => env['CAMPANILE_TOKEN']!,
    store: ChatStore('$directory/chat', key: env['CAMPANILE_STORE_KEY']!),
  );
  await chat.connect(login: const TokenLogin());
  chat.connection.listen((state) {
    if (state case ClosedConnection(:final error?)) print(error);
  });
  final shown = <String>{};
  chat.messages('u:$peer').expand((list) => list.messages).listen((message) {
    if (shown.add(message.id)) print('${message.from}: ${message.text}');
  });
  final lines = stdin.transform(utf8.decoder).transform(const LineSplitter());
  await for (final line in lines.where((line) => line.isNotEmpty)) {
    await chat.sendText('u:$peer', line);
  }
  await chat.close();
}
