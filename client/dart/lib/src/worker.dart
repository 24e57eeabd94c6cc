import 'dart:async';
import 'dart:isolate';

import 'json.dart';
import 'models.g.dart';
import 'native.dart';
import 'sharing.dart';

/// The way to the isolate in which the core runs, so that it does not delay the
/// app's drawing. All isolates that open one store use the same.
final class Worker {
  Worker._(this._core);

  static Future<Worker> open(Json options) async {
    while (true) {
      final worker = Worker._(await _findCore(options));
      if (await worker._join()) return worker;
    }
  }

  static Future<SendPort> _findCore(Json options) async {
    final port = ReceivePort();
    await Isolate.spawn(
      serveCore,
      (port.sendPort, options),
      onExit: port.sendPort,
      debugName: 'campanile',
    );
    final answer = await port.first;
    return answer is SendPort ? answer : throw _failureOf(answer);
  }

  static ChatException _failureOf(Object? answer) => answer is Json
      ? ChatException.fromJson(answer['error'] as Json)
      : failure('closed', "the chat's isolate was ended");

  final SendPort _core;
  final _port = ReceivePort();
  late final _answers = StreamIterator<Object?>(_port);
  late final _farewell = [_port.sendPort, null];

  /// Commands and watches are numbered from here on.
  late final int firstId;

  /// Fails if the last other user has closed the core meanwhile.
  Future<bool> _join() async {
    // The core also hears if this isolate ends without closing.
    Isolate.current.addOnExitListener(_core, response: _farewell);
    _core.send([_port.sendPort, joining]);
    // No event tells of a port that closes with unread messages.
    final check = Timer.periodic(const Duration(milliseconds: 100), (_) {
      if (!isOpen(_core)) _port.close();
    });
    await _answers.moveNext();
    check.cancel();
    if (_answers.current case [final int id, final SendPort control]) {
      firstId = id;
      Isolate(control).addOnExitListener(_port.sendPort);
      return true;
    }
    Isolate.current.removeOnExitListener(_core);
    return false;
  }

  /// Takes inputs as JSON texts. The last ones must have been answered.
  void step(List<String> inputs) => _core.send([_port.sendPort, inputs]);

  /// The next `effects`, and as `isAnswer` whether they are those of [step].
  Future<Json> next() async {
    await _answers.moveNext();
    final answer = _answers.current;
    if (answer is Json && answer['error'] == null) return answer;
    _port.close();
    throw _failureOf(answer);
  }

  /// Without other users, it completes when the store is free.
  Future<void> close() async {
    Isolate.current.removeOnExitListener(_core);
    _core.send(_farewell);
    while (await _answers.moveNext() && _answers.current != null) {}
    _port.close();
  }
}
