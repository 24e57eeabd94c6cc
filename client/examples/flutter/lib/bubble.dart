import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

import 'parts.dart';
import 'pictures.dart';

class Bubble extends StatelessWidget {
  const Bubble(this.chat, this.row, this.message, this.pictures, {super.key});

  final ChatClient chat;
  final Conversation row;
  final Message message;
  final Pictures pictures;

  bool get isOwn => message.from == chat.user;

  @override
  Widget build(BuildContext context) {
    final colors = ColorScheme.of(context);
    final small = TextTheme.of(
      context,
    ).labelSmall?.copyWith(color: colors.onSurfaceVariant);
    final isPicture = message.attachment?.kind == FileKind.image;
    final text = message.recalledBy != null
        ? 'This message was deleted'
        : isPicture
        ? message.attachment?.caption
        : message.text;
    return Align(
      alignment: isOwn ? Alignment.centerRight : Alignment.centerLeft,
      child: GestureDetector(
        onTap: message.status == MessageStatus.sent
            ? null
            : () => offerActions(context),
        child: Container(
          constraints: const BoxConstraints(maxWidth: 280),
          margin: const EdgeInsets.symmetric(vertical: 3),
          padding: const EdgeInsets.fromLTRB(12, 10, 12, 6),
          decoration: BoxDecoration(
            color: isOwn
                ? colors.primaryContainer
                : colors.surfaceContainerHigh,
            borderRadius: BorderRadius.circular(18),
          ),
          child: Column(
            crossAxisAlignment: isOwn
                ? CrossAxisAlignment.end
                : CrossAxisAlignment.start,
            spacing: 3,
            children: [
              if (!isOwn && row.kind == ConversationKind.group)
                _Author(chat, message.from),
              if (isPicture) MessagePicture(pictures, message),
              if (text != null && text.isNotEmpty)
                Text(
                  text,
                  style: TextTheme.of(context).bodyLarge,
                  textWidthBasis: TextWidthBasis.longestLine,
                ),
              if (message.error case final error?)
                Text(
                  'Not sent: ${error.message}',
                  style: small?.copyWith(color: colors.error),
                ),
              Row(
                mainAxisSize: MainAxisSize.min,
                spacing: 4,
                children: [
                  Text(timeOf(context, message.time), style: small),
                  if (isOwn) status(colors),
                ],
              ),
            ],
          ),
        ),
      ),
    );
  }

  Widget status(ColorScheme colors) {
    final (icon, label, color) = switch (message) {
      Message(status: MessageStatus.failed) => (
        Icons.error,
        'Not sent',
        colors.error,
      ),
      Message(:final seq?) when seq <= row.peerRead => (
        Icons.done_all,
        'Read',
        colors.primary,
      ),
      Message(status: MessageStatus.sent) => (
        Icons.done,
        'Sent',
        colors.outline,
      ),
      _ => (Icons.schedule, 'Waiting', colors.outline),
    };
    return Tooltip(
      message: label,
      child: Icon(icon, size: 14, color: color),
    );
  }

  void offerActions(BuildContext context) {
    // The bubble may be gone by the time the user has chosen.
    final page = Scaffold.of(context).context;
    Widget action(
      IconData icon,
      String label,
      Future<void> Function(String id) command,
    ) => ListTile(
      leading: Icon(icon),
      title: Text(label),
      onTap: () {
        attempt(page, command(message.id));
        Navigator.pop(page);
      },
    );
    showModalBottomSheet<void>(
      context: page,
      showDragHandle: true,
      builder: (_) => SafeArea(
        child: Column(
          mainAxisSize: MainAxisSize.min,
          children: [
            if (message.status == MessageStatus.failed)
              action(Icons.refresh, 'Send again', chat.resend),
            action(Icons.delete_outline, 'Discard', chat.discard),
          ],
        ),
      ),
    );
  }
}

class _Author extends StatefulWidget {
  const _Author(this.chat, this.user);

  final ChatClient chat;
  final String user;

  @override
  State<_Author> createState() => _AuthorState();
}

class _AuthorState extends State<_Author> {
  late final profiles = widget.chat.profile(widget.user);

  @override
  Widget build(BuildContext context) => StreamBuilder(
    stream: profiles,
    builder: (context, profile) => Text(
      profile.data?.name ?? widget.user,
      style: TextTheme.of(
        context,
      ).labelLarge?.copyWith(color: ColorScheme.of(context).primary),
    ),
  );
}
