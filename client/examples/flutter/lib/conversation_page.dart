import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

import 'bubble.dart';
import 'parts.dart';
import 'pictures.dart';

class ConversationPage extends StatefulWidget {
  const ConversationPage(this.chat, this.first, {super.key});

  final ChatClient chat;

  /// As the list had it.
  final Conversation first;

  @override
  State<ConversationPage> createState() => _ConversationPageState();
}

class _ConversationPageState extends State<ConversationPage> {
  late final chat = widget.chat;
  late final id = widget.first.id;
  late final rows = chat.conversation(id);
  late final lists = chat.messages(id);
  late final pictures = Pictures(chat);
  final field = TextEditingController();

  /// A message counts as read when the list has been scrolled to it.
  var read = 0;

  @override
  void dispose() {
    field.dispose();
    super.dispose();
  }

  Future<void> send() async {
    final text = field.text.trim();
    if (text.isEmpty) return;
    field.clear();
    final isStored = await attempt(context, chat.sendText(id, text));
    if (!isStored && mounted) field.text = text;
  }

  Future<void> sendPicture() async {
    final file = await pickPicture(context);
    if (file == null || !mounted) return;
    await attempt(context, pictures.send(id, file));
  }

  @override
  Widget build(BuildContext context) => StreamBuilder(
    stream: rows,
    initialData: widget.first,
    builder: (context, snapshot) {
      final row = snapshot.data ?? widget.first;
      return Scaffold(
        appBar: AppBar(
          titleSpacing: 0,
          title: ListTile(
            contentPadding: EdgeInsets.zero,
            leading: Avatar(row, radius: 18),
            title: Text(
              row.title,
              maxLines: 1,
              style: TextTheme.of(context).titleMedium,
            ),
            subtitle: row.typing.isEmpty ? null : const Text('typing…'),
          ),
        ),
        body: WithConnection(
          chat,
          child: Column(
            children: [
              Expanded(child: timeline(row)),
              composer(),
            ],
          ),
        ),
      );
    },
  );

  Widget timeline(Conversation row) => StreamBuilder(
    stream: lists,
    builder: (context, snapshot) {
      final list = snapshot.data;
      if (list == null) return const SizedBox.shrink();
      final messages = list.messages.toList().reversed.toList();
      return ListView.builder(
        reverse: true,
        padding: const EdgeInsets.symmetric(horizontal: 12),
        itemCount: messages.length + (list.hasEarlier && !list.stored ? 1 : 0),
        itemBuilder: (context, index) {
          if (index == messages.length) {
            return TextButton(
              onPressed: () => attempt(context, chat.loadEarlier(id)),
              child: const Text('Earlier messages'),
            );
          }
          final message = messages[index];
          if (message.seq case final seq? when seq > read) {
            chat.markRead(id, seq: read = seq).ignore();
          }
          return Bubble(
            chat,
            row,
            message,
            pictures,
            key: ValueKey(message.id),
          );
        },
      );
    },
  );

  Widget composer() => SafeArea(
    minimum: const EdgeInsets.all(8),
    child: Row(
      spacing: 4,
      children: [
        IconButton(
          tooltip: 'Send a picture',
          icon: const Icon(Icons.photo_outlined),
          onPressed: sendPicture,
        ),
        Expanded(
          child: TextField(
            controller: field,
            minLines: 1,
            maxLines: 4,
            textCapitalization: TextCapitalization.sentences,
            onChanged: (_) => chat.typing(id).ignore(),
            decoration: InputDecoration(
              hintText: 'Message',
              filled: true,
              contentPadding: const EdgeInsets.symmetric(
                horizontal: 16,
                vertical: 12,
              ),
              border: OutlineInputBorder(
                borderRadius: BorderRadius.circular(24),
                borderSide: BorderSide.none,
              ),
            ),
          ),
        ),
        IconButton.filled(
          tooltip: 'Send',
          icon: const Icon(Icons.send),
          onPressed: send,
        ),
      ],
    ),
  );
}
