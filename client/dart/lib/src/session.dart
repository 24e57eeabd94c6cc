import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'device.dart';
import 'json.dart';
import 'models.g.dart';
import 'native.dart';
import 'network.dart';
import 'watch.dart';
import 'worker.dart';

/// Thrown by an app's `getToken` if asking again would not help. It ends the
/// login. After any other error, the client asks again.
final class TokenRefusedException implements Exception {
  const TokenRefusedException(this.message);

  final String message;

  @override
  String toString() => message;
}

/// A step takes this many inputs. The socket is not read while more wait.
const _stepInputs = 500;

/// Passes inputs to the core and carries out its effects.
final class Session {
  Session(
    this._worker, {
    required this.httpClient,
    this.getToken,
    this.device,
    this.destroyKey,
    this.onRelease,
  }) {
    _serve();
  }

  final HttpClient Function() httpClient;
  final FutureOr<String> Function()? getToken;
  final DeviceReporter? device;
  final FutureOr<void> Function()? destroyKey;
  final void Function()? onRelease;
  final events = StreamController<ChatEvent>.broadcast();

  final Worker _worker;
  late final _network = Network(httpClient, _tell);
  final _inputs = <String>[];
  final _results = <int, Completer<Object?>>{};
  final _watches = <int, Watch<Object?>>{};
  final _released = Completer<void>();
  late var _lastId = _worker.firstId;
  var _isLoggingOut = false;

  /// Set while inputs wait or are unanswered.
  Completer<void>? _steps;

  /// Why nothing more is accepted.
  ChatException? _refusal;

  Future<Object?> run(Json command) async {
    if (_refusal case final refusal?) throw refusal;
    final id = ++_lastId;
    _queue({'type': 'command', 'id': id, 'command': command});
    final result = (_results[id] = Completer()).future;
    if (command['type'] == 'logout') _isLoggingOut = true;
    return result;
  }

  Stream<T> watch<T>(Json view) => Stream.multi((listener) {
    final watch = Watch(view['type'] as String, listener);
    if (_refusal != null) return watch.end(_refusal);
    final id = ++_lastId;
    _watches[id] = watch;
    _queue({'type': 'watch', 'id': id, 'view': view, 'differences': true});
    listener.onCancel = () {
      if (_watches.remove(id) != null) _queue({'type': 'unwatch', 'id': id});
    };
  });

  Future<void> close() {
    // A logout closes by itself, and must get as far as destroying the key.
    if (_isLoggingOut) return _released.future;
    // This stores the newest views.
    run({'type': 'disconnect'}).ignore();
    _refusal ??= failure('closed', 'the client is closed');
    return _released.future;
  }

  void _queue(Json input) {
    if (_refusal != null) return;
    _inputs.add(jsonEncode(input));
    if (_steps != null) return;
    _steps = Completer();
    scheduleMicrotask(_step);
  }

  Future<void>? _tell(Json input) {
    _queue(input);
    return _inputs.length >= _stepInputs ? _steps?.future : null;
  }

  void _step() {
    final inputs = _inputs.take(_stepInputs).toList();
    _inputs.removeRange(0, inputs.length);
    if (inputs.isNotEmpty) return _worker.step(inputs);
    _steps?.complete();
    _steps = null;
  }

  Future<void> _serve() async {
    try {
      while (!_released.isCompleted && (_refusal == null || _steps != null)) {
        final output = await _worker.next();
        await _take((output['effects'] as List<Object?>).cast());
        if (output['isAnswer'] == true) _step();
      }
    } catch (error) {
      _refusal = error is ChatException ? error : failure('panic', '$error');
      return _end(_refusal);
    }
    return _end(null);
  }

  Future<void> _take(List<Json> effects) async {
    try {
      // When `logout` returns, the key is gone and the next user can log in.
      for (final end in effects.where((one) => one['type'] == 'destroy_key')) {
        await _forget(destroysKey: end['isDoneElsewhere'] != true);
      }
    } on ChatException {
      effects.where((effect) => effect['type'] == 'view').forEach(_carryOut);
      rethrow;
    }
    effects.forEach(_carryOut);
  }

  void _carryOut(Json effect) {
    switch (effect) {
      case {'type': 'result', 'id': final int id, 'error': final Json error}:
        _results.remove(id)?.completeError(ChatException.fromJson(error));
        _watches.remove(id)?.end(ChatException.fromJson(error));
      case {'type': 'result', 'id': final int id}:
        _results.remove(id)?.complete(effect['value']);
      case {'type': 'view', 'id': final int id}:
        _watches[id]?.add(effect['value'], effect['kept'] as List<Object?>?);
      case {'type': 'event', 'event': final Json event}:
        if (events.hasListener) events.add(ChatEvent.fromJson(event));
      case {
        'type': 'open_socket',
        'socket': final int id,
        'url': final String url,
      }:
        _network.openSocket(id, url, effect['protocol'] as String);
      case {'type': 'send_text', 'socket': final int id}:
        _network.sendText(id, effect['text'] as String);
      case {'type': 'close_socket', 'socket': final int id}:
        _network.closeSocket(id);
      case {'type': 'http', 'id': final int id}:
        _network.request(id, effect);
      case {'type': 'cancel_http', 'id': final int id}:
        _network.cancelRequest(id);
      case {'type': 'get_token'}:
        _token().then(_queue);
      case {'type': 'describe_device', 'fields': final List<Object?> fields}:
        report(
          device,
          fields.cast(),
        ).then((features) => _queue({'type': 'device', 'features': features}));
    }
  }

  Future<Json> _token() async {
    try {
      const missing = TokenRefusedException('the client has no getToken');
      return {'type': 'token', 'token': await (getToken ?? (throw missing))()};
    } catch (error) {
      return {
        'type': 'token_failed',
        'message': '$error',
        'isFinal': error is TokenRefusedException,
      };
    }
  }

  Future<void> _forget({required bool destroysKey}) async {
    _refusal = failure('logged_out', 'the user is logged out');
    _inputs.clear();
    await _release();
    try {
      if (destroysKey) await destroyKey?.call();
    } catch (error) {
      throw failure(
        'store_failed',
        'the store is deleted, but not its key: $error',
      );
    }
  }

  Future<void> _release() {
    if (!_released.isCompleted) {
      _released.complete(_worker.close().whenComplete(() => onRelease?.call()));
    }
    return _released.future;
  }

  Future<void> _end(ChatException? error) async {
    _steps?.complete();
    _steps = null;
    _network.close();
    await _release();
    for (final result in _results.values) {
      result.completeError(_refusal!);
    }
    for (final watch in _watches.values) {
      watch.end(error);
    }
    unawaited(events.close());
  }
}
