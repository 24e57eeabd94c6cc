# It is a package of its own, because `dart compile` refuses programs with build hooks.
name: campanile_library
description: Builds the native library of the package campanile, and bundles it with the app.
version: 0.10.0
publish_to: none

environment:
  sdk: ^3.12.0
