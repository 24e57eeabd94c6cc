import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'json.dart';

/// Carries out the core's WebSockets and uploads. The core has all timeouts.
final class Network {
  Network(this._newClient, this._tell);

  final HttpClient Function() _newClient;

  /// Passes an input to the core. If too many wait, it returns when to go on.
  final Future<void>? Function(Json input) _tell;

  /// Each has a client of its own: closing that is the only way to cancel it.
  final _opening = <int, HttpClient>{};
  final _sockets = <int, WebSocket>{};

  /// A request is null until its connection is open.
  final _requests = <int, HttpClientRequest?>{};
  HttpClient? _http;

  Future<void> openSocket(int id, String url, String protocol) async {
    WebSocket? socket;
    String? reason;
    try {
      socket = await WebSocket.connect(
        url,
        protocols: [protocol],
        compression: CompressionOptions.compressionOff,
        customClient: _opening[id] = _newClient(),
      );
      final client = _opening.remove(id)?..close();
      if (client == null) return;
      _sockets[id] = socket;
      unawaited(_tell({'type': 'socket_opened', 'socket': id}));
      // `await for` would pause at each message, and dart:io may never release
      // a socket that the other side closes during a pause.
      final messages = socket.listen(null);
      messages.onData((Object? text) {
        if (text is! String) return;
        final room = _tell({'type': 'socket_text', 'socket': id, 'text': text});
        if (room != null) messages.pause(room);
      });
      await messages.asFuture<void>();
    } catch (error) {
      reason = '$error';
    } finally {
      _opening.remove(id)?.close(force: true);
      _sockets.remove(id);
      socket?.close().ignore();
    }
    await _tell({
      'type': 'socket_closed',
      'socket': id,
      'code': socket?.closeCode ?? WebSocketStatus.abnormalClosure,
      'reason': ?(reason ?? socket?.closeReason),
    });
  }

  void sendText(int id, String text) {
    final socket = _sockets[id];
    if (socket?.readyState == WebSocket.open) socket!.add(text);
  }

  void closeSocket(int id) {
    _opening.remove(id)?.close(force: true);
    _sockets.remove(id)?.close(WebSocketStatus.normalClosure).ignore();
  }

  Future<void> request(int id, Json effect) async {
    _requests[id] = null;
    Json outcome;
    try {
      outcome = {'type': 'http_done', ...await _exchange(id, effect)};
    } catch (_) {
      outcome = {'type': 'http_done', 'status': 0};
    }
    _requests.remove(id);
    await _tell({...outcome, 'id': id});
  }

  Future<Json> _exchange(int id, Json effect) async {
    final body = base64Decode(effect['body'] as String? ?? '');
    final url = Uri.parse(effect['url'] as String);
    final http = _http ??= _newClient();
    final request = await http.openUrl(effect['method'] as String, url);
    if (!_requests.containsKey(id)) request.abort();
    _requests[id] = request
      ..followRedirects = false
      ..contentLength = body.length;
    (effect['headers'] as Json).cast<String, String>().forEach(
      request.headers.set,
    );
    final response = await (request..add(body)).close();
    await response.drain<void>();
    final headers = <String, String>{};
    response.headers.forEach((name, values) => headers[name] = values.first);
    return {'status': response.statusCode, 'headers': headers};
  }

  void cancelRequest(int id) => _requests.remove(id)?.abort();

  void close() {
    [..._opening.keys, ..._sockets.keys].forEach(closeSocket);
    _requests.clear();
    _http?.close(force: true);
  }
}
