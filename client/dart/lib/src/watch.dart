import 'dart:async';

import 'json.dart';
import 'models.g.dart';

/// One listener of a view. Each value is whole, so a listener that has paused
/// gets only the newest one.
final class Watch<T> {
  Watch(this.type, this._listener) {
    _listener.onResume = _flush;
  }

  final String type;
  final MultiStreamController<T> _listener;
  (T,)? _newest;
  Object? _last;

  /// [kept] names the items of the last value that [json] leaves out.
  void add(Object? json, List<Object?>? kept) {
    List<Item> join<Item>(List<Item> changed, List<Item> last) {
      final items = [...changed];
      for (final run in kept!.cast<Json>()) {
        final from = run['from'] as int;
        final count = run['count'] as int;
        items.insertAll(run['at'] as int, last.getRange(from, from + count));
      }
      return List.unmodifiable(items);
    }

    final news = readView(type, json);
    _last = kept == null ? news : joinItems(news, _last, join);
    _newest = (_last as T,);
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
