import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

import 'conversation_page.dart';
import 'parts.dart';

class ListPage extends StatelessWidget {
  const ListPage(this.chat, {super.key});

  final ChatClient chat;

  @override
  Widget build(BuildContext context) => Scaffold(
    appBar: AppBar(title: const Text('Chats')),
    body: WithConnection(
      chat,
      child: StreamBuilder(
        stream: chat.conversations,
        builder: (context, snapshot) {
          final list = snapshot.data;
          if (list == null) return const SizedBox.shrink();
          if (list.items.isEmpty) {
            return Center(
              child: Text(list.loading ? 'Loading…' : 'No chats yet'),
            );
          }
          return ListView(
            children: [
              for (final row in list.items) tile(context, row),
              if (list.hasMore && !list.stored)
                TextButton(
                  onPressed: () =>
                      attempt(context, chat.loadMoreConversations()),
                  child: const Text('More chats'),
                ),
            ],
          );
        },
      ),
    ),
  );

  Widget tile(BuildContext context, Conversation row) => ListTile(
    leading: Avatar(row),
    title: Text(row.title, maxLines: 1, overflow: TextOverflow.ellipsis),
    subtitle: Text(preview(row), maxLines: 1, overflow: TextOverflow.ellipsis),
    trailing: Column(
      mainAxisSize: MainAxisSize.min,
      crossAxisAlignment: CrossAxisAlignment.end,
      spacing: 4,
      children: [
        Text(timeOf(context, row.activeAt)),
        Visibility.maintain(
          visible: row.unread > 0,
          child: Badge.count(
            count: row.unread,
            backgroundColor: ColorScheme.of(context).primary,
          ),
        ),
      ],
    ),
    onTap: () => Navigator.push(
      context,
      MaterialPageRoute<void>(builder: (_) => ConversationPage(chat, row)),
    ),
  );

  String preview(Conversation row) => switch (row.lastMessage) {
    _ when row.typing.isNotEmpty => 'typing…',
    Message(attachment: Attachment(kind: FileKind.image)) => 'Picture',
    final message => message?.text ?? '',
  };
}
