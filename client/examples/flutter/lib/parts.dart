import 'package:campanile/campanile.dart';
import 'package:flutter/material.dart';

/// The time of a message of today, or else its date.
String timeOf(BuildContext context, int milliseconds) {
  final time = DateTime.fromMillisecondsSinceEpoch(milliseconds);
  return DateUtils.isSameDay(time, DateTime.now())
      ? TimeOfDay.fromDateTime(time).format(context)
      : MaterialLocalizations.of(context).formatShortMonthDay(time);
}

/// Shows why a command has failed. Returns whether it has worked.
Future<bool> attempt(BuildContext context, Future<void> command) async {
  final messenger = ScaffoldMessenger.of(context);
  try {
    await command;
    return true;
  } on ChatException catch (error) {
    messenger.showSnackBar(SnackBar(content: Text(error.message)));
    return false;
  }
}

class Avatar extends StatelessWidget {
  const Avatar(this.row, {super.key, this.radius = 24});

  final Conversation row;
  final double radius;

  @override
  Widget build(BuildContext context) {
    const colors = [
      Colors.indigo,
      Colors.teal,
      Colors.deepOrange,
      Colors.purple,
      Colors.blueGrey,
    ];
    final sum = row.title.codeUnits.fold(0, (sum, unit) => sum + unit);
    final color = colors[sum % colors.length];
    return CircleAvatar(
      radius: radius,
      backgroundColor: color.shade100,
      foregroundColor: color.shade900,
      child: row.kind == ConversationKind.group
          ? const Icon(Icons.group)
          : Text(row.title.characters.take(1).toUpperCase().string),
    );
  }
}

/// A page's body, below a line that tells when there is no connection.
class WithConnection extends StatelessWidget {
  const WithConnection(this.chat, {super.key, required this.child});

  final ChatClient chat;
  final Widget child;

  @override
  Widget build(BuildContext context) => Column(
    crossAxisAlignment: CrossAxisAlignment.stretch,
    children: [
      StreamBuilder(
        stream: chat.connection,
        builder: (context, state) => switch (state.data) {
          RecoveringConnection() => line(
            context,
            'Offline. Messages will be sent later.',
          ),
          ClosedConnection(:final error?) => line(context, error.message),
          _ => const SizedBox.shrink(),
        },
      ),
      Expanded(child: child),
    ],
  );

  Widget line(BuildContext context, String text) => Container(
    color: ColorScheme.of(context).secondaryContainer,
    padding: const EdgeInsets.all(8),
    child: Text(text, textAlign: TextAlign.center),
  );
}
