import 'dart:io';

import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

import 'list_page.dart';

// A real app gets its tokens from its backend, and keeps the store's key in
// the Keystore or Keychain.
const url = String.fromEnvironment(
  'URL',
  defaultValue: 'ws://127.0.0.1:7400/v1/connect',
);
const user = String.fromEnvironment('USER', defaultValue: 'alice');
const token = String.fromEnvironment('TOKEN');
const storeKey = String.fromEnvironment('STORE_KEY');

Future<void> main() async {
  WidgetsFlutterBinding.ensureInitialized();
  runApp(ChatApp(await openChat()));
}

/// It needs no network: the first frame shows what the store has.
Future<ChatClient> openChat() async {
  final chat = await ChatClient.open(
    urls: [url],
    user: user,
    getToken: () => token,
    store: ChatStore('${Directory.systemTemp.path}/$user.chat', key: storeKey),
  );
  await chat.connect(login: const TokenLogin());
  return chat;
}

class ChatApp extends StatefulWidget {
  const ChatApp(this.chat, {super.key});

  final ChatClient chat;

  @override
  State<ChatApp> createState() => _ChatAppState();
}

class _ChatAppState extends State<ChatApp> {
  late final AppLifecycleListener lifecycle;
  var isPaused = false;

  @override
  void initState() {
    super.initState();
    lifecycle = AppLifecycleListener(onPause: pause, onRestart: restart);
  }

  Future<void> pause() async {
    isPaused = true;
    await widget.chat.waitAllSent(3000);
    if (isPaused) await widget.chat.disconnect();
  }

  Future<void> restart() {
    isPaused = false;
    return widget.chat.connect();
  }

  @override
  void dispose() {
    lifecycle.dispose();
    super.dispose();
  }

  @override
  Widget build(BuildContext context) => MaterialApp(
    title: 'Campanile',
    debugShowCheckedModeBanner: false,
    theme: ThemeData(
      colorSchemeSeed: const Color(0xff2457c5),
      splashFactory: InkRipple.splashFactory,
    ),
    home: ListPage(widget.chat),
  );
}
