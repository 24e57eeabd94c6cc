// Invitations, incoming webhooks and the settings of a team.

/** @type {Record<string, string>} */
export const ofTeam = {
  "invitation.add": "创建邀请",
  "invitation.revoke": "撤销邀请",
  "incoming_hook.add": "添加传入 Webhook",
  "incoming_hook.remove": "移除传入 Webhook",
  "webhook.move": "更改 Webhook 地址",
  "user.kind": "更改账号类型",
  sign_up: "注册账号",
  limited: "受限账号",
  webhook: "Webhook",
  "Let colleagues call each other": "允许同事互相通话",
  "Colleagues can call each other.": "同事之间可以通话了。",
  "Their calls then need no relay, and the two learn each other's IP addresses. Calls with limited accounts need one, except between contacts.":
    "他们的通话将不再需要中继，双方会得知对方的 IP 地址。与受限账号的通话需要中继，联系人之间除外。",
  "Notifications show the text": "通知中显示消息内容",
  "It is encrypted on its way, but whoever looks at the screen can read it. Otherwise they only say that there is a new message.":
    "内容在传输中是加密的，但看到屏幕的人都能读到。否则通知只提示有新消息。",
  "The team": "团队",
  "Name and logo": "名称与标志",
  "Name of the chat": "聊天名称",
  Logo: "标志",
  "Remove the logo": "移除标志",
  "The logo has to be a PNG, JPEG or WebP.": "标志必须是 PNG、JPEG 或 WebP 图片。",
  "Everybody who opens the chat page sees them, also before the login.":
    "任何打开聊天页面的人都能看到，登录前也是如此。",
  Meetings: "会议",
  "Address of a meeting": "会议地址",
  "Groups get a button that posts it with a random room. The link admits anybody who has it.":
    "群组中会出现一个按钮，用随机房间名发送此地址。任何持有链接的人都能加入。",
  "Sign-up and first groups": "注册与初始群组",
  "Groups that people join at their first login": "首次登录时加入的群组",
  "Mail domains whose people may sign up": "允许注册的邮箱域名",
  "Everybody with a mailbox there can make an account. It needs a mail server.":
    "任何拥有该域名邮箱的人都能创建账号。需要配置邮件服务器。",
  "Open, and listed for all colleagues": "公开，并向所有同事列出",
  "User {holder} has this mail address.": "用户 {holder} 已使用此邮箱。",
  "Find a group": "查找群组",
  "Incoming webhooks": "传入 Webhook",
  "Let a tool post here": "允许工具在此发消息",
  "Name of its messages' author": "消息显示的发送者名称",
  "Make the address": "生成地址",
  "Copy the address": "复制地址",
  "Paste it where a tool asks for the webhook of Slack. It is shown this once.":
    "请粘贴到工具要求填写 Slack Webhook 的位置。此地址仅显示一次。",
  "New address": "新地址",
  "Change the address": "更改地址",
  Invitations: "邀请",
  "Invite people": "邀请成员",
  "Make the invitation": "创建邀请",
  "Mail it to": "发送到邮箱",
  "Optional. Then only this address gets in.": "可选。填写后仅此邮箱可以加入。",
  "Number of people": "人数",
  "Days in which it works": "有效天数",
  "Note for the list": "列表中的备注",
  "For clients: limited accounts": "用于客户：受限账号",
  "They find and reach only the members of their groups, and staff and bots.":
    "他们只能查找和联系所在群组的成员，以及员工和机器人账号。",
  "Groups that they join": "他们将加入的群组",
  "The link was mailed to {mail}. It works until {until}.": "链接已发送至 {mail}，有效期至 {until}。",
  "Pass this link on. It is shown this once, and works until {until}.":
    "请转发此链接。链接仅显示一次，有效期至 {until}。",
  "Copy the link": "复制链接",
  "By mail": "通过邮件",
  "By link": "通过链接",
};
