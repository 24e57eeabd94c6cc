// @ts-check
// The sidebar, dialogs, and the settings of apps, groups and people.

/** @type {Record<string, string>} */
export const ofSettings = {
  Menu: "菜单",
  Security: "安全",
  Server: "服务器",
  Close: "关闭",
  Change: "更改",
  Show: "显示",
  Hide: "隐藏",
  On: "已开启",
  Off: "未开启",
  "Not set": "未设置",
  "No limit": "不限",
  "Needs attention": "需要关注",
  "Nothing needs your attention": "没有需要你处理的事项",
  "{n} data request needs an answer": "{n} 个数据请求待答复",
  "{n} data requests need an answer": "{n} 个数据请求待答复",
  "Name your team, create your chat account, and invite your colleagues. Imported people and groups are kept.":
    "为团队命名，创建你的聊天账号，并邀请同事。已导入的人员和群组会保留。",
  "Gives the chat the team layout, and lets colleagues read public groups before joining.":
    "为聊天启用团队布局，并允许同事在加入前阅读公开群组。",

  "Chat page": "聊天页面",
  "Use the team layout": "使用团队布局",
  "A compact list with sections, and messages at full width.": "分区显示的紧凑列表，消息占满整行。",
  "Let people read public groups before joining": "允许在加入前阅读公开群组",
  "Only groups that show new members their full history.": "仅限向新成员显示全部历史消息的群组。",
  "People and contacts": "人员与联系人",
  "Editing and deleting": "编辑与删除",
  "Time to cancel an erasure (days)": "可撤销注销的期限（天）",
  "Only an operator or the root account can change this.": "只有运维人员或 root 账号可以更改。",
  Limits: "限额",
  "Each kind of group also has its own limit.": "每种群组另有各自的上限。",
  "File storage per user (MiB)": "每个用户的文件空间（MiB）",
  "File storage in total (MiB)": "文件总空间（MiB）",
  "For developers": "开发者选项",
  "Allow user IDs that differ only in capital letters": "允许仅大小写不同的用户 ID",
  "App name": "应用名称",
  "Max messages per second on each node": "每个节点每秒消息数上限",
  "With 0, the node's configuration applies.": "填 0 则使用节点的配置。",
  "Disable push notifications": "关闭推送通知",
  "If you enable them again, people may have to turn them on again in the chat.":
    "再次启用后，用户可能需要在聊天中重新开启通知。",
  "By invitation only": "仅限邀请",
  "{n} default group": "{n} 个默认群组",
  "{n} default groups": "{n} 个默认群组",
  "No outgoing webhooks.": "没有传出 Webhook。",

  History: "历史消息",
  "Change history access": "更改历史消息可见范围",
  "Who can post": "谁可以发言",
  "Change who can post": "更改发言权限",
  "All members": "所有成员",
  "Only group admins": "仅群管理员",
  "Only the owner": "仅群主",

  "Never logged in": "从未登录",
  Guests: "访客",
  Member: "成员",
  "Support agent": "客服",
  Bot: "机器人",
  Webhook: "Webhook",
  "Change role": "更改角色",
  "Can find colleagues, and create and join groups.": "可以查找同事，创建和加入群组。",
  "Sees only their groups and the members of those. They keep their present groups and roles.":
    "只能看到自己的群组及其成员。现有的群组和群内角色保持不变。",
  "To make someone an admin or a moderator, the root account adds them under Staff.":
    "如需设为管理员或审核员，请由 root 账号在“员工”页面添加。",
  "Can write to everyone, and is not filtered. This gives no access to the console.":
    "可以给任何人发消息，且不经过滤。不会因此获得控制台权限。",
  "A program that can write to everyone, and is not filtered.": "可以给任何人发消息且不经过滤的程序。",
  "Profile picture": "头像",
  "“Ines Novak” becomes the account ines.novak.": "请用拼音或英文。“Li Ming”对应的账号为 li.ming。",
  "Write the name with the letters a to z, digits, dots or dashes, such as “ines.novak”.":
    "名称只能包含字母 a 到 z、数字、点或连字符，例如“li.ming”。",
};
