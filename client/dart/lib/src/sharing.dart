// The core's isolate. Its users may belong to other Flutter engines, so their
// messages hold only JSON and ports.
import 'dart:async';
import 'dart:convert';
import 'dart:isolate';

import 'json.dart';
import 'models.g.dart';
import 'native.dart';

/// A user's first message. Its last is null, and all others are inputs.
const joining = 'join';

/// The upper bits of an id name its user.
const _idBits = 32;

/// Answers with the port of the core, which may be in another isolate.
Future<void> serveCore((SendPort, Json) start) async {
  final (starter, options) = start;
  final requests = ReceivePort();
  try {
    final opened = await NativeClient.open(options, requests.sendPort);
    if (opened is NativeClient) {
      _SharedCore(opened, requests);
      return starter.send(requests.sendPort);
    }
    starter.send(opened);
  } catch (error) {
    starter.send(_failed(error));
  }
  requests.close();
}

Json _failed(Object error) => {
  'error': (error is ChatException ? error : failure('panic', '$error'))
      .toJson(),
};

/// One of the app's isolates.
final class _User {
  _User(this.number);

  final int number;
  var wantsConnection = false;

  /// The inputs that end what it has begun or was asked for, if it goes away.
  final loose = <String, Json>{};
}

final class _SharedCore {
  _SharedCore(this._client, this._requests) {
    _requests.listen((message) {
      if (message case [final SendPort port, final Object? request]) {
        _take(port, request);
      }
    });
  }

  final NativeClient _client;
  final ReceivePort _requests;
  final _users = <SendPort, _User>{};
  var _lastNumber = 0;
  _User? _loggingOut;
  Timer? _timer;

  bool get _isWanted => _users.values.any((user) => user.wantsConnection);

  /// It lends its network, tokens and device reports to all.
  _User? get _lead =>
      _users.values.where((user) => user.wantsConnection).firstOrNull ??
      _users.values.firstOrNull;

  void _take(SendPort port, Object? request) {
    if (request == joining) {
      _users[port] = _User(++_lastNumber);
      return port.send([_lastNumber << _idBits, Isolate.current.controlPort]);
    }
    final user = _users[port];
    if (user == null) return;
    if (request is! List<Object?>) return _leave(port, user);
    final results = <Json>[];
    final inputs = request.cast<String>().where(
      (input) => _admit(user, jsonDecode(input) as Json, results),
    );
    _step(inputs.toList(), asker: user, results: results);
  }

  bool _admit(_User user, Json input, List<Json> results) {
    switch (input) {
      case {'command': {'type': 'connect'}}:
        user.wantsConnection = true;
      case {'command': {'type': 'disconnect'}}:
        user.wantsConnection = false;
        if (!_isWanted) return true;
        results.add({'type': 'result', 'id': input['id']});
        return false;
      case {'command': {'type': 'logout'}}:
        _loggingOut ??= user;
      case {'type': 'watch', 'id': final id}:
        user.loose['watch $id'] = {'type': 'unwatch', 'id': id};
      case {'type': 'unwatch', 'id': final id}:
        user.loose.remove('watch $id');
      case {'type': 'http_done', 'id': final id}:
        user.loose.remove('http $id');
      case {'type': 'token' || 'token_failed'}:
        user.loose.remove('token');
      case {'type': 'device'}:
        user.loose.remove('device');
    }
    return true;
  }

  void _leave(SendPort port, _User user) {
    _users.remove(port);
    if (_loggingOut == user) _loggingOut = null;
    const disconnect = {
      'type': 'command',
      'id': 0,
      'command': {'type': 'disconnect'},
    };
    _step([if (!_isWanted) disconnect, ...user.loose.values].map(jsonEncode));
    if (_users.isEmpty) _close();
    port.send(null);
  }

  void _step(
    Iterable<String> inputs, {
    _User? asker,
    List<Json> results = const [],
  }) {
    _timer?.cancel();
    final now = DateTime.now().millisecondsSinceEpoch;
    final Json output;
    try {
      output = _client.step('{"now":$now,"inputs":[${inputs.join(',')}]}');
    } catch (error) {
      _close();
      for (final port in _users.keys) {
        port.send(_failed(error));
      }
      return;
    }
    final effects = (output['effects'] as List<Object?>).cast<Json>();
    for (final MapEntry(key: port, value: user) in _users.entries) {
      final own = [
        for (final effect in effects.followedBy(results))
          ?_shareOf(user, effect),
      ];
      if (own.isEmpty && user != asker) continue;
      port.send({'effects': own, 'isAnswer': user == asker});
    }
    if (output['wakeAt'] case final int time) {
      _timer = Timer(Duration(milliseconds: time - now), () => _step([]));
    }
  }

  /// What [user] gets of an effect.
  Json? _shareOf(_User user, Json effect) {
    Json? lend(String name, Json ending) {
      if (user != _lead) return null;
      user.loose[name] = ending;
      return effect;
    }

    return switch (effect) {
      {'type': 'result' || 'view', 'id': final int id} =>
        id >> _idBits == user.number ? effect : null,
      {'type': 'open_socket', 'socket': final id} => lend('socket', {
        'type': 'socket_closed',
        'socket': id,
        'code': 1006,
      }),
      {'type': 'http', 'id': final id} => lend('http $id', {
        'type': 'http_done',
        'id': id,
        'status': 0,
      }),
      {'type': 'get_token'} => lend('token', {
        'type': 'token_failed',
        'message': 'its isolate has ended',
      }),
      {'type': 'describe_device'} => lend('device', {
        'type': 'device',
        'features': <String, String>{},
      }),
      // A second user might destroy the key of the next login.
      {'type': 'destroy_key'} => {
        ...effect,
        'isDoneElsewhere': user != (_loggingOut ?? _lead),
      },
      _ => effect,
    };
  }

  void _close() {
    _timer?.cancel();
    _client.close();
    _requests.close();
  }
}
