import 'dart:async';

/// One listener of a view. Each value is whole, so a listener that has paused
/// gets only the newest one.
final class Watch<T> {
  Watch(this.type, this._listener) {
    _listener.onResume = _flush;
  }

  final String type;
  final MultiStreamController<T> _listener;
  (T,)? _newest;

  void add(T value) {
    _newest = (value,);
    if (!_listener.isPaused) _flush();
  }

  void end(Object? error) {
    _flush();
    if (error != null) _listener.addError(error);
    _listener.close();
  }

  void _flush() {
    if (_newest case (final value,)) _listener.add(value);
    _newest = null;
  }
}
