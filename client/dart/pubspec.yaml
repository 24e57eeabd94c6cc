name: campanile
description: Chat for Flutter and Dart apps on a Campanile service, with an outbox and an encrypted store. A preview.
version: 0.10.0
publish_to: none

environment:
  sdk: ^3.12.0

platforms:
  android:
  ios:
  linux:
