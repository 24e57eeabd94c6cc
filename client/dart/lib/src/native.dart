@DefaultAsset('package:campanile_library/campanile')
library;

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

// The package campanile_library bundles these.
@Native<_Text Function(_Text)>(symbol: 'campanile_open')
external _Text _bundledOpen(_Text options);
@Native<_Text Function(Uint64, _Text)>(symbol: 'campanile_step')
external _Text _bundledStep(int handle, _Text input);
@Native<_Text Function(_Text)>(symbol: 'campanile_call')
external _Text _bundledCall(_Text request);
@Native<Void Function(_Text)>(symbol: 'campanile_free')
external void _bundledFree(_Text result);
@Native<Void Function(Pointer<Void>)>(symbol: 'campanile_finalize')
external void _bundledFinalize(Pointer<Void> handle);

final _open = _find<_Text Function(_Text)>(
  'campanile_open',
  () => Native.addressOf<NativeFunction<_Text Function(_Text)>>(_bundledOpen),
).asFunction<_Text Function(_Text)>();
final _step = _find<_Text Function(Uint64, _Text)>(
  'campanile_step',
  () => Native.addressOf<NativeFunction<_Text Function(Uint64, _Text)>>(
    _bundledStep,
  ),
).asFunction<_Text Function(int, _Text)>();
final _call = _find<_Text Function(_Text)>(
  'campanile_call',
  () => Native.addressOf<NativeFunction<_Text Function(_Text)>>(_bundledCall),
).asFunction<_Text Function(_Text)>();
final _release = _find<Void Function(_Text)>(
  'campanile_free',
  () => Native.addressOf<NativeFunction<Void Function(_Text)>>(_bundledFree),
).asFunction<void Function(_Text)>();
final _finalize = _find<Void Function(Pointer<Void>)>(
  'campanile_finalize',
  () => Native.addressOf<NativeFinalizerFunction>(_bundledFinalize),
);

Pointer<NativeFunction<T>> _find<T extends Function>(
  String name,
  Pointer<NativeFunction<T>> Function() bundled,
) {
  final path = Platform.environment['CAMPANILE_LIBRARY'];
  try {
    // Without a bundled library, this searches the process, as iOS needs it.
    if (path == null) return bundled();
  } on ArgumentError {
    // The app may have copied the library itself.
  }
  try {
    return DynamicLibrary.open(path ?? 'libcampanile.so').lookup(name);
  } on ArgumentError catch (error) {
    throw failure(
      'library_missing',
      'add the package campanile_library to the app: ${error.message}',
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
  NativeClient._(this._handle) {
    // Flutter can end all isolates and keep the process, which would leave the
    // store locked.
    _finalizer.attach(this, Pointer.fromAddress(_handle), detach: this);
  }

  /// Returns a client, or the port of the isolate that has this store already.
  static Future<Object> open(Json options, SendPort owner) async {
    final json = jsonEncode({...options, 'owner': '${owner.nativePort}'});
    while (true) {
      final opened = _exchange(json, _open);
      final handle = opened['handle'] as int;
      if (opened['owner'] == null) return NativeClient._(handle);
      final other = await portWithId(int.parse(opened['owner'] as String));
      if (isOpen(other)) return other;
      // That isolate was killed, and its finalizer has not run yet.
      _close(handle);
    }
  }

  static final _finalizer = NativeFinalizer(_finalize);
  static void _close(int handle) => _finalize
      .asFunction<void Function(Pointer<Void>)>()(Pointer.fromAddress(handle));

  final int _handle;

  Json step(String input) => _exchange(input, (text) => _step(_handle, text));

  void close() {
    _finalizer.detach(this);
    _close(_handle);
  }
}

const _sendPortType = 9;

/// `Dart_CObject` of dart_native_api.h, as far as it holds a port.
final class _PortMessage extends Struct {
  @Int32()
  external int type;
  @Int64()
  external int id;
  @Int64()
  external int origin;
}

/// Sends the port with the number [id] to [to]. Returns whether that is open.
bool _post(SendPort to, int id) {
  final message = _calloc(sizeOf<_PortMessage>(), 1).cast<_PortMessage>();
  if (message == nullptr) throw const OutOfMemoryError();
  message.ref
    ..type = _sendPortType
    ..id = id;
  final post = NativeApi.postCObject
      .asFunction<int Function(int, Pointer<Dart_CObject>)>();
  final isSent = post(to.nativePort, message.cast()) != 0;
  _free(message.cast());
  return isSent;
}

/// Its receiver gets a port as a message, which it must ignore.
bool isOpen(SendPort port) => _post(port, port.nativePort);

/// Dart makes a port of a number only in a message from native code.
Future<SendPort> portWithId(int id) async {
  final port = ReceivePort();
  _post(port.sendPort, id);
  return await port.first as SendPort;
}
