// @ts-check
// Reports, retention, and archived groups.

/** @type {Record<string, string>} */
export const ofModeration = {
  Reports: "举报",
  "Messages that people have reported, or that a filter holds. Each view is recorded in the audit log.":
    "被举报或被过滤器拦下的消息。每次查看都会记入审计日志。",
  "{n} reported message needs review": "{n} 条被举报的消息待处理",
  "{n} reported messages need review": "{n} 条被举报的消息待处理",
  "{n} held message needs review": "{n} 条被拦下的消息待处理",
  "{n} held messages need review": "{n} 条被拦下的消息待处理",
  "Also waiting:": "其他待处理：",
  Held: "已拦下",
  Reported: "被举报",
  "Direct message": "私聊",
  "no reason given": "未填写原因",
  "The message is never delivered. This cannot be undone.": "该消息将不会送达。此操作无法撤销。",
  "The message is deleted for everyone, and the report is closed. This cannot be undone.":
    "将为所有人删除该消息，并结束此举报。此操作无法撤销。",
  "Delete message": "删除消息",
  "Message deleted": "消息已删除",
  Dismiss: "驳回举报",
  "Report dismissed": "举报已驳回",
  "Dismissing leaves the message in the chat.": "驳回后，消息仍保留在聊天中。",
  "Only the files of reported messages can be opened here.": "此处只能打开被举报消息的文件。",
  "Loading the picture…": "正在加载图片…",
  "The picture cannot be shown": "无法显示图片",
  "The sender put these quotations together. They may not be genuine.": "这些引用由发送者整理，不一定属实。",
  Contact: "名片",
  Thumbnail: "缩略图",
  "Deleted user": "已注销用户",
  "This was already decided, so nothing changed. Reload the page.": "此项已被处理，本次操作未生效。请刷新页面。",
  "Your role cannot open the page “{title}”.": "你的角色无法打开“{title}”页面。",

  Messages: "消息",
  "Message retention": "消息保留期限",
  "Deleted after {span}": "{span}后删除",
  "At most {n} message per conversation": "每个会话最多 {n} 条消息",
  "At most {n} messages per conversation": "每个会话最多 {n} 条消息",
  "Kept forever": "永久保留",
  "Same as the app": "与应用相同",
  "Keep messages forever": "永久保留消息",
  "Delete old messages": "删除旧消息",
  "Delete after (days)": "保留天数",
  "Max messages per conversation": "每个会话的消息数上限",
  "Older messages and their files are deleted within a minute, also existing ones. This cannot be undone.":
    "超出期限的消息及其文件（包括现有消息）将在一分钟内删除。此操作无法撤销。",
  "Edits, reactions and changes of members count too.": "编辑、表情回应和成员变动也计入其中。",
  "Groups with their own retention are not affected.": "单独设置了保留期限的群组不受影响。",
  "Enter a number of days or of messages.": "请输入天数或消息数。",

  "Archive group": "归档群组",
  "Members can still read the group, but nobody can post in it. An app admin can restore it later, but without its picture.":
    "成员仍可阅读，但无人可以发言。之后可由应用管理员恢复，但群头像不会恢复。",
  "Group archived": "群组已归档",
  "Restore group": "恢复群组",
  "Members can post in the group again. Its picture does not come back.": "成员可以重新在群内发言。群头像不会恢复。",
  "Deleted messages do not come back.": "已删除的消息不会恢复。",
  "Messages that are not deleted yet stay in the group.": "尚未删除的消息将保留在群组中。",
  "If the group had its own retention, deleting the group removed it.":
    "如果该群组曾单独设置保留期限，删除群组时已将其移除。",
  "Make it public": "设为公开",
  "Tick this if the group was public before, because archiving does not remember that. Otherwise it comes back unlisted: it is not in the search, but colleagues who know its ID can join.":
    "如果该群组原本是公开的，请勾选此项，因为归档不会保留这一设置。否则恢复后搜索不到该群组，但知道其 ID 的同事仍可加入。",
  "This public group leaves the search. To bring it back, tick “Make it public” when you restore it.":
    "此公开群组将无法被搜索到。如需重新公开，请在恢复时勾选“设为公开”。",
  "If it is a live room, that ends, and restoring the group does not turn it on again.":
    "如果它是直播间，直播间将关闭，恢复群组也不会重新开启。",
  "If it was a live room, that stays off.": "如果它曾是直播间，直播间仍保持关闭。",
  "Group restored": "群组已恢复",
  "Delete group": "删除群组",
  "Archives the group, and deletes all its messages and files within a minute. This cannot be undone. Its name and members stay listed.":
    "归档该群组，并在一分钟内删除其全部消息和文件。此操作无法撤销。群名称和成员仍会列出。",
  "This replaces the group's own retention": "这将取代该群组单独设置的保留期限",
  "If there is a legal hold, the deletion waits.": "如果数据因司法需要而保留，删除会推迟。",
  "Deletion started": "已开始删除",
  "Deletion pending": "等待删除",
  Deleted: "已删除",
};
