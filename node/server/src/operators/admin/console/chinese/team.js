// Invitations, incoming webhooks and the settings of a team.

/** @type {Record<string, string>} */
export const ofTeam = {
  "invitation.add": "创建邀请",
  "invitation.list": "查看邀请列表",
  "invitation.revoke": "撤销邀请",
  "incoming_hook.add": "添加传入 Webhook",
  "incoming_hook.remove": "移除传入 Webhook",
  "webhook.move": "更改 Webhook 地址",
  "user.kind": "更改账号类型",
  sign_up: "注册账号",
  webhook: "Webhook",
  "Show message previews": "通知中显示消息内容",
  "Previews are encrypted in transit, but anyone who sees the screen can read them. Without them, notifications only announce a new message.":
    "内容在传输中是加密的，但看到屏幕的人都能读到。否则通知只提示有新消息。",
  Team: "团队",
  "Name and logo": "名称与标志",
  Logo: "标志",
  "Remove logo": "移除标志",
  "The logo must be a PNG, JPEG or WebP image.": "标志必须是 PNG、JPEG 或 WebP 图片。",
  "Anyone who opens the chat page sees these, even before logging in.":
    "任何打开聊天页面的人都能看到，登录前也是如此。",
  "Video meetings": "会议",
  "Meeting URL": "会议地址",
  "Groups get a button that posts this link with a random room name. Anyone with the link can join.":
    "群组中会出现一个按钮，用随机房间名发送此地址。任何持有链接的人都能加入。",
  "Sign-up and default groups": "注册与初始群组",
  "Default groups for new people (except guests)": "新成员的默认群组（访客除外）",
  "Email domains that can sign up": "允许注册的邮箱域名",
  "Anyone with an email at these domains can create an account without an invitation. Requires a mail server.":
    "任何拥有该域名邮箱的人都能创建账号。需要配置邮件服务器。",
  "Rows with a shared email": "共用邮箱的行",
  "Search groups": "查找群组",
  "Incoming webhooks": "传入 Webhook",
  "Add incoming webhook": "添加传入 Webhook",
  "Display name": "消息显示的发送者名称",
  "Create webhook": "创建 Webhook",
  "Copy URL": "复制地址",
  "Paste this wherever a tool asks for a Slack webhook URL. It is shown only once.":
    "请粘贴到工具要求填写 Slack Webhook 的位置。此地址仅显示一次。",
  "New URL": "新地址",
  "Change URL": "更改地址",
  Invitations: "邀请",
  "Invite people": "邀请成员",
  None: "无群组",
  "Invitations for new people": "对新用户的邀请",
  "Email invitation": "通过邮件",
  "Invitation link": "通过链接",
  Guest: "访客",
  Deactivated: "已停用",
  "Expires on {time}.": "有效期至 {time}。",
  "New accounts will be guests.": "新账号将是访客。",
  "New accounts will be full members.": "新账号将是正式成员。",
  "They will join these groups:": "受邀者将加入以下群组：",
  "They will not join any group.": "受邀者不会加入任何群组。",
  "Share this link with {n} person. It is shown only once.": "请将此链接转发给 {n} 人。链接仅显示一次。",
  "Share this link with up to {n} people. It is shown only once.": "请转发此链接，最多供 {n} 人使用。链接仅显示一次。",
  "The email to {address} is queued ({why}).": "发往 {address} 的邮件正在排队（{why}）。",
  "{name} has a deactivated account. Reactivate it instead.": "{name} 的账号已停用，请改为重新启用该账号。",
  "{name} already has an account. Add it to the groups instead.": "{name} 已有账号，请改为将其加入群组。",
  "Copy link": "复制链接",
  "Invitation sent to {address}.": "邀请已发送至 {address}。",
  "They will take over this imported account, which keeps its messages and account type:":
    "受邀者将接管以下导入的账号，其消息和账号类型保持不变：",
  "Email addresses to invite": "要邀请的邮箱地址",
  "Not an email address.": "不是邮箱地址。",
  "No mail server is set up, so no emails were sent.": "未配置邮件服务器，因此没有发送邮件。",
  "The link is for {addresses}.": "此链接供 {addresses} 使用。",
  "These were not invited:": "以下地址未获邀请：",
  "Add to groups": "加入群组",
  "How many people can use the link": "链接可供多少人使用",
  Invite: "邀请",
  "With a mail server, each address gets an email. Without one, new people share one link, and imported people need temporary passwords. Leave empty to get only a link.":
    "有邮件服务器时，每个地址会收到一封邮件。否则新用户共用一个链接，导入的用户需要临时密码。留空则只生成链接。",
  "Without a mail server, a link always creates a new account, so do not give it to imported people.":
    "没有邮件服务器时，链接总是会创建新账号，请勿发给导入的用户。",
  "{name} has a full account. Make it a guest first, and remove it from the groups that a guest must not read.":
    "{name} 已有正式账号。请先将其改为访客，并移出访客不应阅读的群组。",
  "These people already have accounts, and were not invited. Give each a temporary password, so that they keep their messages. Their roles and groups stay as they are.":
    "以下人员已有账号，因此未获邀请。请为每人创建临时密码，以保留其消息。其角色和群组保持不变。",
  "Set up login": "设置登录",
  "The person gets this account, with its messages and groups.": "此人将使用这个账号，消息和群组均会保留。",
  "Email an invitation to {address}.": "通过邮件向 {address} 发送邀请。",
  "Send invitation": "发送邀请",
  "An invitation cannot open this account. Create a temporary password instead.":
    "此账号无法通过邀请接管，请改为创建临时密码。",
  "A temporary password needs no mail server. You hand it over yourself.": "临时密码不需要邮件服务器，由你亲自转交。",
  "It replaces the password that the account has now.": "账号现有的密码将被替换。",
  "Create temporary password": "创建临时密码",
  "{name} no longer needs a temporary password. Reload the page.": "{name} 已不再需要临时密码，请刷新页面。",
  "Optional. The people you invite do not see it.": "可选。受邀者看不到。",
  "Invite as guests": "以访客身份邀请",
  "Guests see only their groups, the members of those groups, and support accounts and bots.":
    "访客只能看到所在的群组及其成员，以及客服账号和机器人。",
  "Set up your team": "设置团队",
  "If you are moving from Slack or another chat, import its history first: this form then reuses your account and its public “general”.":
    "如果要从 Slack 或其他聊天工具迁移，请先导入历史记录：此表单随后会沿用你的账号和其中的公开群组“general”。",
  "{name} can now log in as {login}": "{name} 现在可以用 {login} 登录",
  "{name} already has an account. You can reset its password under People.":
    "{name} 已有账号。可在“人员”页面重置其密码。",
  "A private group named “general” exists, so new people will not join it.":
    "已有名为“general”的私密群组，新成员不会加入该群组。",
  "Creates your chat account, and a public group “general” that everyone joins.":
    "创建你的聊天账号，以及所有人都会加入的公开群组“general”。",
  "Lets colleagues find each other by name, and see each other's email addresses.":
    "允许同事按姓名互相查找，并看到彼此的邮箱地址。",
  "Lets colleagues call each other directly, which reveals their IP addresses to each other.":
    "允许同事直接通话，双方会得知对方的 IP 地址。",
  "Lets people reset a forgotten password by email, if a mail server is set up.":
    "允许通过邮件重置忘记的密码（需配置邮件服务器）。",
  "Set up team": "完成设置",
  "Team name": "团队名称",
  "Shown on the login page and in the chat.": "显示在登录页面和聊天中。",
  "Your name": "你的姓名",
  "Your email": "你的邮箱",
  "You will log in to the chat with it.": "你将用它登录聊天。",
  "Optional. Without a mail server, new people share one link, and imported people need temporary passwords.":
    "选填。没有邮件服务器时，新用户共用一个链接，导入的用户需要临时密码。",
  "What this does": "将进行以下设置",
  "Enable push notifications": "开启推送通知",
  "They pass through the browser vendors' push services, which get your email as a contact.":
    "通知经由浏览器厂商的推送服务发送，你的邮箱会作为联系方式提供给这些服务。",
  "You can change all of this later under Settings.": "以上内容之后均可在“设置”中更改。",
  "Your team is ready": "团队已设置完成",
  "An import of history brings no passwords. To let imported colleagues in, choose “Set up login” for each: it emails an invitation, or creates a temporary password.":
    "导入历史记录不会带入密码。要让导入的同事登录，请为每人选择“设置登录”，通过邮件发送邀请或创建临时密码。",
  "Open the chat": "打开聊天",
  "See who has never logged in": "查看从未登录的人员",
  "Get started": "开始使用",
};
