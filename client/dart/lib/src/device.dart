import 'dart:async';

/// What the app reports about itself and its device at each login.
abstract interface class DeviceReporter {
  /// Android's package name, or the bundle id on iOS.
  String get appId;

  /// Such as `3.1.0`.
  String get appVersion;

  /// The hash of the certificate that the app is signed with.
  String? get appSignature;

  /// Returns those of [fields] that the app knows, such as `model` and `os`.
  ///
  /// Equipment is among them only if the user has agreed. Others are dropped.
  FutureOr<Map<String, String>> describe(Set<String> fields);
}

Future<Map<String, String>> report(
  DeviceReporter? device,
  List<String> fields,
) async {
  if (device == null) return {};
  final known = <String, String?>{};
  try {
    known['app_package'] = device.appId;
    known['app_version'] = device.appVersion;
    known['app_signature'] = device.appSignature;
    known.addAll(await device.describe({...fields}..removeAll(known.keys)));
  } catch (_) {
    // A failed report must not keep the user from logging in.
  }
  return {for (final field in fields) field: ?known[field]};
}
