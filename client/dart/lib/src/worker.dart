import 'dart:async';
import 'dart:isolate';

import 'json.dart';
import 'models.g.dart';
import 'native.dart';

/// The isolate in which the core runs and its views are parsed, so that
/// neither delays the app's drawing.
final class Worker {
  Worker._();

  static Future<Worker> open(Json options) async {
    final worker = Worker._();
    final port = worker._port.sendPort;
    await Isolate.spawn(
      _serve,
      (port, options),
      onExit: port,
      debugName: 'campanile',
    );
    try {
      worker._requests = await worker._answer<SendPort>();
    } on ChatException {
      worker._port.close();
      rethrow;
    }
    // The store is closed with the app's isolate, too.
    Isolate.current.addOnExitListener(worker._requests);
    return worker;
  }

  final _port = ReceivePort();
  late final _answers = StreamIterator<Object?>(_port);
  late final SendPort _requests;

  /// Takes inputs as JSON texts, and the type of each watched view. The last
  /// step must have ended.
  Future<Json> step(List<String> inputs, Map<int, String> views) {
    _requests.send((inputs, views));
    return _answer();
  }

  /// Completes when the store can be opened again.
  Future<void> close() async {
    Isolate.current.removeOnExitListener(_requests);
    _requests.send(null);
    await _answers.moveNext();
    _port.close();
  }

  Future<T> _answer<T extends Object>() async {
    await _answers.moveNext();
    final answer = _answers.current;
    if (answer is T) return answer;
    if (answer is ChatException) throw answer;
    _port.close();
    throw failure('closed', "the chat's isolate was ended");
  }
}

Future<void> _serve((SendPort, Json) start) async {
  final (answers, options) = start;
  final requests = ReceivePort();
  NativeClient? client;
  try {
    client = NativeClient(options);
    answers.send(requests.sendPort);
    await for (final request in requests.takeWhile((next) => next != null)) {
      final (inputs, views) = request as (List<String>, Map<int, String>);
      answers.send(_step(client, inputs, views));
    }
  } catch (error) {
    answers.send(error is ChatException ? error : failure('panic', '$error'));
  } finally {
    client?.close();
    requests.close();
  }
}

Json _step(NativeClient client, List<String> inputs, Map<int, String> views) {
  final now = DateTime.now().millisecondsSinceEpoch;
  final output = client.step('{"now":$now,"inputs":[${inputs.join(',')}]}');
  for (final effect in (output['effects'] as List<Object?>).cast<Json>()) {
    if (effect['type'] == 'view') {
      effect['value'] = readView(views[effect['id']], effect['value']);
    }
  }
  return output;
}
