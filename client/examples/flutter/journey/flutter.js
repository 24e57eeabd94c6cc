// Compiles and starts the driver with Debian's Flutter, which `tests/setup journey-phones` has unpacked.
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const example = fileURLToPath(new URL("..", import.meta.url));
export const target = join(example, "../../../target");
const usr = join(target, "tools/flutter/usr");
const engine = join(usr, "lib/flutter-engine/linux-x64");
const libraries = join(usr, "lib/x86_64-linux-gnu");
/** These programs need a newer C library than the machine may have. */
const loader = [join(libraries, "ld-linux-x86-64.so.2"), "--library-path", libraries];
const run = ([program, ...words]) => execFileSync(program, words, { cwd: example, stdio: "inherit" });

const roboto = (style) => ["Roboto", join(usr, `share/fonts/truetype/roboto/unhinted/RobotoTTF/Roboto-${style}.ttf`)];
export const FONTS = [
  roboto("Regular"),
  roboto("Medium"),
  // Debian has no font with Flutter's numbers for icons, but Dart's DevTools do.
  ["MaterialIcons", join(target, "tools/phone/bin/resources/devtools/assets/fonts/MaterialIcons-Regular.otf")],
];

/** What `flutter pub get` would write. */
function configurePackages() {
  const debian = join(usr, "share/dart/packages");
  const roots = [example, join(example, "../../dart"), ...readdirSync(debian).map((name) => join(debian, name))];
  const packages = roots.map((root) => {
    const pubspec = readFileSync(join(root, "pubspec.yaml"), "utf8");
    const [name, languageVersion] = [/^name: (\w+)/m, /sdk: \W*(\d+\.\d+)/].map((field) => field.exec(pubspec)[1]);
    return { name, rootUri: `${pathToFileURL(join(root, "/"))}`, packageUri: "lib/", languageVersion };
  });
  mkdirSync(join(example, ".dart_tool"), { recursive: true });
  writeFileSync(join(example, ".dart_tool/package_config.json"), JSON.stringify({ configVersion: 2, packages }));
}

/** Lints the example, and returns the driver's command. `defines` are those of `--dart-define`. */
export function buildDriver(folder, defines) {
  configurePackages();
  run(["dart", "--suppress-analytics", "format", "--output=none", "--set-exit-if-changed", "."]);
  run(["dart", "--suppress-analytics", "analyze", "--fatal-infos"]);
  const dill = join(folder, "driver.dill");
  run([
    ...loader,
    join(usr, "lib/dart/bin/dartaotruntime"),
    join(usr, "lib/dart/bin/snapshots/frontend_server_aot.dart.snapshot"),
    ...["--sdk-root", join(engine, "flutter_patched_sdk/"), "--target=flutter", "--enable-asserts"],
    ...["--packages", ".dart_tool/package_config.json", "--output-dill", dill, "--no-print-incremental-dependencies"],
    ...Object.entries(defines).map(([name, value]) => `-D${name}=${value}`),
    "journey/driver.dart",
  ]);
  const options = ["--enable-software-rendering", "--run-forever", "--non-interactive", "--disable-vm-service"];
  return ["env", `TMPDIR=${folder}`, ...loader, join(engine, "flutter_tester"), ...options, dill];
}
