// Runs the app in flutter_tester, at the size of a phone, and uses it as
// story.js says. It reads and writes as the drivers of the acceptance test do.
import 'dart:convert';
import 'dart:io';
import 'dart:ui' as ui;

import 'package:campanile_example/main.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/material.dart';
import 'package:flutter/rendering.dart';
import 'package:flutter/services.dart';
import 'package:flutter_test/flutter_test.dart';

const size = Size(390, 780);
final screen = GlobalKey();
final hand = LiveWidgetController(WidgetsBinding.instance);

Future<void> main() async {
  WidgetsFlutterBinding.ensureInitialized();
  debugDefaultTargetPlatformOverride = TargetPlatform.android;
  FlutterError.onError = (details) => fail(details);
  PlatformDispatcher.instance.onError = (error, trace) => fail('$error $trace');
  final lines = stdin.transform(utf8.decoder).transform(const LineSplitter());
  await for (final line in lines) {
    final command = jsonDecode(line) as Map<String, Object?>;
    final result = await perform(command);
    stdout.writeln(jsonEncode({'re': command['id'], 'ok': result}));
  }
}

Never fail(Object why) {
  stderr.writeln(why);
  exit(1);
}

Future<Object?> perform(Map<String, Object?> command) async {
  late final text = command['text'] as String;
  late final file = File(command['path'] as String);
  switch (command['do']) {
    case 'font':
      await (FontLoader(
        text,
      )..addFont(file.readAsBytes().then(ByteData.sublistView))).load();
    case 'start':
      final app = RepaintBoundary(
        key: screen,
        child: ChatApp(await openChat()),
      );
      final phone = MediaQuery(
        data: const MediaQueryData(size: size),
        child: app,
      );
      runApp(
        FittedBox(
          child: SizedBox.fromSize(size: size, child: phone),
        ),
      );
    case 'read':
      return [
        for (final one in find.byWidgetPredicate((_) => true).evaluate())
          ?wordsOf(one.widget),
      ];
    case 'tap':
      await settle();
      await hand.tap(find.byWidgetPredicate((one) => wordsOf(one) == text));
    case 'type':
      hand
          .state<EditableTextState>(find.byType(EditableText))
          .userUpdateTextEditingValue(TextEditingValue(text: text), null);
    case 'screenshot':
      await settle();
      final boundary = screen.currentContext!.findRenderObject();
      await save(
        await (boundary as RenderRepaintBoundary).toImage(pixelRatio: 2),
        file,
      );
    case 'paint':
      await save(await landscape(command['hue'] as int), file);
  }
  return null;
}

Future<void> settle() async {
  do {
    await WidgetsBinding.instance.endOfFrame;
  } while (WidgetsBinding.instance.hasScheduledFrame);
}

/// A picture counts once it is decoded.
String? wordsOf(Widget widget) => switch (widget) {
  Text(:final data) => data,
  Tooltip(:final message) => message,
  RawImage(image: _?, :final debugImageLabel) =>
    debugImageLabel!.contains('MemoryImage')
        ? 'a picture'
        : debugImageLabel.split('/').last.split(' ').first,
  _ => null,
};

Future<void> save(ui.Image image, File file) async {
  final png = await image.toByteData(format: ui.ImageByteFormat.png);
  await file.writeAsBytes(Uint8List.sublistView(png!));
}

Future<ui.Image> landscape(int hue) {
  Color shade(int turn, double light) =>
      HSLColor.fromAHSL(1, (hue + turn) % 360, 0.6, light).toColor();
  final recorder = ui.PictureRecorder();
  final sky = [shade(0, 0.55), shade(50, 0.8)];
  Canvas(recorder)
    ..drawPaint(
      Paint()
        ..shader = ui.Gradient.linear(Offset.zero, const Offset(0, 360), sky),
    )
    ..drawCircle(const Offset(460, 240), 70, Paint()..color = shade(70, 0.95))
    ..drawCircle(const Offset(620, 800), 500, Paint()..color = shade(0, 0.35))
    ..drawCircle(const Offset(100, 860), 560, Paint()..color = shade(0, 0.2));
  return recorder.endRecording().toImage(720, 480);
}
