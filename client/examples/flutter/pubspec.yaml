name: campanile_example
description: A chat with pictures that starts without a network.
publish_to: none

environment:
  sdk: ^3.12.0

dependencies:
  flutter:
    sdk: flutter
  campanile:
    path: ../../dart
  campanile_library:
    path: ../../dart/library

dev_dependencies:
  flutter_test:
    sdk: flutter

flutter:
  uses-material-design: true
