// Flutter and Dart run this for each target. It reads and writes the JSON of
// their hooks itself, so that it needs no other package.
import 'dart:convert';
import 'dart:io';

typedef Json = Map<String, Object?>;

const rustTargets = {
  'android arm64': 'aarch64-linux-android',
  'android arm': 'armv7-linux-androideabi',
  'android x64': 'x86_64-linux-android',
  'iphoneos arm64': 'aarch64-apple-ios',
  'iphonesimulator arm64': 'aarch64-apple-ios-sim',
  'iphonesimulator x64': 'x86_64-apple-ios',
  'linux arm64': 'aarch64-unknown-linux-gnu',
  'linux x64': 'x86_64-unknown-linux-gnu',
  'macos arm64': 'aarch64-apple-darwin',
  'macos x64': 'x86_64-apple-darwin',
};

Future<void> main(List<String> arguments) async {
  final path = arguments.last.replaceFirst('--config=', '');
  final input = jsonDecode(File(path).readAsStringSync()) as Json;
  final code = at(input, 'config.extensions.code_assets') as Json?;
  final system = at(code, 'ios.target_sdk') ?? at(code, 'target_os');
  final target = rustTargets['$system ${at(code, 'target_architecture')}'];
  // An app's tests must still build on other systems.
  final (library, sources) = target == null
      ? (null, <String>[])
      : await provide(input, code!, target);
  final output = {
    'status': 'success',
    'timestamp': '${DateTime.now()}',
    'dependencies': sources,
    'assets': [
      if (library != null)
        {
          'type': 'code_assets/code',
          'encoding': {
            'id': 'package:campanile_library/campanile',
            'link_mode': {'type': 'dynamic_loading_bundle'},
            'file': library,
          },
        },
    ],
  };
  File(input['out_file'] as String).writeAsStringSync(jsonEncode(output));
}

Object? at(Object? json, String path) =>
    path.split('.').fold(json, (json, name) => (json as Json?)?[name]);

Never fail(String why) {
  stderr.writeln('campanile_library: $why');
  exit(1);
}

/// Returns the library, and the files whose change makes it outdated.
Future<(String, List<String>)> provide(
  Json input,
  Json code,
  String target,
) async {
  final name = 'libcampanile.${target.contains('apple') ? 'dylib' : 'so'}';
  final app = at(input, 'user_defines.workspace_pubspec');
  if (at(app, 'defines.prebuilt') case final String folder) {
    final pubspec = Uri.file(at(app, 'base_path') as String);
    final path = pubspec
        .resolveUri(Uri.file('$folder/$target/$name'))
        .toFilePath();
    return File(path).existsSync() ? (path, [path]) : fail('$path is missing');
  }
  final root = Uri.directory(input['package_root'] as String);
  final phone = root.resolve('../../phone').toFilePath();
  final built = '${input['out_dir_shared']}/$target/release';
  await cargo(phone, [
    ...'rustc --locked --ignore-rust-version --release'.split(' '),
    ...['--package', 'campanile-ffi', '--target', target],
    ...['--target-dir', input['out_dir_shared'] as String, '--'],
    for (final option in linkerOptions(code, target)) '-C$option',
  ], code);
  // Cargo lists the sources as a rule of Make.
  final rule = File('$built/libcampanile.d').readAsStringSync().trim();
  final words = rule.split(RegExp(r'(?<!\\) ')).skip(1);
  final sources = words.map((path) => path.replaceAll(r'\ ', ' '));
  return ('$built/$name', ['$phone/Cargo.lock', ...sources]);
}

List<String> linkerOptions(
  Json code,
  String target,
) => switch (code['target_os']) {
  'android' => [
    'linker=${at(code, 'c_compiler.cc') ?? fail('the NDK is missing')}',
    'link-arg=--target=${target.replaceFirst('armv7', 'armv7a')}${at(code, 'android.target_ndk_api')}',
    // Since Android 15, a phone may have pages of 16 KB.
    'link-arg=-Wl,-z,max-page-size=16384',
  ],
  // Flutter renames the library when it makes a framework of it.
  'ios' || 'macos' => ['link-arg=-Wl,-headerpad_max_install_names'],
  _ => [],
};

Future<void> cargo(String folder, List<String> arguments, Json code) async {
  // Xcode and Android Studio do not have the PATH of the user's shell.
  final ofRustup = '${Platform.environment['HOME']}/.cargo/bin/cargo';
  try {
    final result = await Process.run(
      File(ofRustup).existsSync() ? ofRustup : 'cargo',
      arguments,
      workingDirectory: folder,
      environment: {
        if (at(code, 'ios.target_version') case final int version)
          'IPHONEOS_DEPLOYMENT_TARGET': '$version.0',
      },
    );
    if (result.exitCode != 0) fail('cargo has failed:\n${result.stderr}');
  } on ProcessException catch (error) {
    fail('install Rust, or name a folder as `prebuilt`: ${error.message}');
  }
}
