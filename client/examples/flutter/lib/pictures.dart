import 'dart:io';
import 'dart:typed_data';

import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

/// The pictures of one page, in memory: the store keeps no received files.
class Pictures {
  Pictures(this.chat);

  final ChatClient chat;
  final _loaded = <String, Future<Uint8List>>{};

  Future<void> send(String conversation, File file) async {
    final bytes = await file.readAsBytes();
    final name = file.uri.pathSegments.last;
    final type = name.endsWith('.png') ? 'image/png' : 'image/jpeg';
    final id = await chat.sendFile(
      conversation,
      LocalFile(path: file.path, size: bytes.length, name: name, type: type),
    );
    _loaded[id] = Future.value(bytes);
  }

  Future<Uint8List>? of(Message message) => message.seq == null
      ? _loaded[message.id]
      : _loaded[message.id] ??= _download(message);

  void forget(Message message) => _loaded.remove(message.id)?.ignore();

  Future<Uint8List> _download(Message message) async {
    await chat.connection.firstWhere((state) => state is OnlineConnection);
    final bytes = BytesBuilder(copy: false);
    final isSmall = message.attachment!.hasThumbnail;
    await chat
        .download(message.conversation, message.seq!, thumbnail: isSmall)
        .forEach(bytes.add);
    return bytes.takeBytes();
  }
}

class MessagePicture extends StatelessWidget {
  const MessagePicture(this.pictures, this.message, {super.key});

  final Pictures pictures;
  final Message message;

  @override
  Widget build(BuildContext context) => Container(
    width: 240,
    height: 160,
    clipBehavior: Clip.antiAlias,
    decoration: BoxDecoration(
      color: Colors.black12,
      borderRadius: BorderRadius.circular(10),
    ),
    child: StatefulBuilder(
      builder: (context, setState) => FutureBuilder(
        future: pictures.of(message),
        builder: (context, bytes) => switch (bytes) {
          AsyncSnapshot(:final data?) => Image.memory(
            data,
            fit: BoxFit.cover,
            cacheWidth: 720,
            semanticLabel: message.attachment?.name,
            errorBuilder: (_, _, _) => const Icon(Icons.broken_image_outlined),
          ),
          AsyncSnapshot(hasError: true) => IconButton(
            tooltip: 'Load again',
            icon: const Icon(Icons.refresh),
            onPressed: () => setState(() => pictures.forget(message)),
          ),
          _ => const Icon(
            Icons.photo_outlined,
            size: 40,
            color: Colors.black38,
          ),
        },
      ),
    ),
  );
}

/// Offers the pictures of a folder. On a phone, use the system's picker.
Future<File?> pickPicture(BuildContext context) {
  final folder = Directory(const String.fromEnvironment('PICTURES'));
  final files = folder.existsSync()
      ? folder.listSync().whereType<File>()
      : <File>[];
  final pictures = files.where(
    (file) => file.path.contains(RegExp(r'\.(png|jpe?g)$')),
  );
  return showModalBottomSheet<File>(
    context: context,
    showDragHandle: true,
    builder: (context) => pictures.isEmpty
        ? const Center(child: Text('No pictures'))
        : GridView.count(
            crossAxisCount: 3,
            mainAxisSpacing: 4,
            crossAxisSpacing: 4,
            padding: const EdgeInsets.all(12),
            children: [
              for (final file in pictures)
                GestureDetector(
                  onTap: () => Navigator.pop(context, file),
                  child: Image.file(
                    file,
                    fit: BoxFit.cover,
                    cacheHeight: 360,
                    semanticLabel: file.uri.pathSegments.last,
                  ),
                ),
            ],
          ),
  );
}
