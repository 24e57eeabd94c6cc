import 'dart:convert';
import 'dart:ffi';
import 'dart:io';
import 'dart:isolate';

import 'json.dart';
import 'models.g.dart';

typedef _Text = Pointer<Uint8>;

final _system = DynamicLibrary.process();
final _calloc = _system
    .lookupFunction<_Text Function(Size, Size), _Text Function(int, int)>(
      'calloc',
    );
final _strlen = _system
    .lookupFunction<Size Function(_Text), int Function(_Text)>('strlen');
final _free = _system
    .lookupFunction<Void Function(_Text), void Function(_Text)>('free');

final _library = _load();
final _open = _library
    .lookupFunction<_Text Function(_Text), _Text Function(_Text)>(
      'campanile_open',
    );
final _step = _library
    .lookupFunction<_Text Function(Uint64, _Text), _Text Function(int, _Text)>(
      'campanile_step',
    );
final _close = _library
    .lookupFunction<Void Function(Uint64), void Function(int)>(
      'campanile_close',
    );
final _call = _library
    .lookupFunction<_Text Function(_Text), _Text Function(_Text)>(
      'campanile_call',
    );
final _release = _library
    .lookupFunction<Void Function(_Text), void Function(_Text)>(
      'campanile_free',
    );

DynamicLibrary _load() {
  try {
    final path = Platform.environment['CAMPANILE_LIBRARY'];
    final library = path == null && (Platform.isIOS || Platform.isMacOS)
        ? _system
        : DynamicLibrary.open(path ?? 'libcampanile.so');
    return library..lookup<Void>('campanile_open');
  } on ArgumentError catch (error) {
    throw failure(
      'library_missing',
      "the app lacks Campanile's native library: ${error.message}",
    );
  }
}

/// An error that is not the service's.
ChatException failure(String name, String message) =>
    ChatException(name: name, code: 0, message: message);

Json _exchange(String json, _Text Function(_Text) function) {
  final bytes = utf8.encode(json);
  final argument = _calloc(bytes.length + 1, 1);
  if (argument == nullptr) throw const OutOfMemoryError();
  argument.asTypedList(bytes.length).setAll(0, bytes);
  final result = function(argument);
  try {
    final output =
        _decoder.convert(result.asTypedList(_strlen(result))) as Json;
    if (output['error'] case final Json error) {
      throw ChatException.fromJson(error);
    }
    return output;
  } finally {
    _free(argument);
    _release(result);
  }
}

final _decoder = utf8.decoder.fuse(json.decoder);

/// Does what needs no client, in another isolate.
Future<Json> callNative(Json request) =>
    Isolate.run(() => _exchange(jsonEncode(request), _call));

/// A client in the native library. Its methods wait for the disk.
final class NativeClient implements Finalizable {
  NativeClient(Json options)
    : _handle = _exchange(jsonEncode(options), _open)['handle'] as int {
    // Flutter can end all isolates and keep the process, which would leave the
    // store locked. A finalizer passes a pointer, so the handle must fit one.
    if (sizeOf<IntPtr>() == 8) {
      _finalizer.attach(this, Pointer.fromAddress(_handle), detach: this);
    }
  }

  static final _finalizer = NativeFinalizer(_library.lookup('campanile_close'));

  final int _handle;

  Json step(String input) => _exchange(input, (text) => _step(_handle, text));

  void close() {
    _finalizer.detach(this);
    _close(_handle);
  }
}
