// The sentences of My data in Chinese, which are not those of the chat as well.

/** @type {Record<string, string>} */
export const chinese = {
  "Back to chat": "进入聊天",
  "Log in to view and manage your data.": "登录后即可查看和更改有关您的数据。",
  "Show my data": "查看我的数据",
  "One moment…": "请稍候…",
  "Confirm it's you": "是您本人吗？",
  "For your security, enter your password again.": "请再次输入密码，以免他人在您的手机上进行此操作。",
  "Log in with {name} again. You'll return to this page.": "请再次通过 {name} 登录，之后会回到此处。",
  "Identity confirmed. Select the button again to continue.": "已确认是您本人，请再按一次按钮。",
  "To keep your account, log in again.": "如需保留账号，请再次登录。",
  "All other devices are logged out.": "其他所有设备均已登出。",

  // Questions
  "That device was logged out. Now change your work account's password.":
    "该设备已登出。请立即修改您在组织中的账号密码。",
  "A device logged in with your account.": "有一台设备登录了您的账号。",
  "A device logged out your other devices.": "有一台设备将您的其他设备登出。",
  "Your password was changed.": "您的密码已被修改。",
  "Someone requested a data export or an email change.": "有人申请了您的数据副本，或申请更改邮箱地址。",
  "Yes, it was me": "是我",
  "No, it wasn't me": "不是我",
  "Thanks. No further action is needed.": "好的，无需其他操作。",
  "That device is logged out. Now set a new password, so that the old one stops working.":
    "该设备已登出。请立即设置新密码，以免他人用旧密码登录。",

  // The user
  Profile: "关于我",
  "Display name": "我的姓名",
  "Saved. Your name was updated.": "已保存。其他人会看到您的新名字。",
  "Email address": "我的邮箱地址",
  "Email address: {address}": "我的邮箱地址：{address}",
  "Save email": "保存地址",
  "Saved. Account notices will go to this address.": "已保存。有关账号的通知会发送到该地址。",
  "Your password": "我的密码",

  // Devices
  "Your devices": "我的登录设备",
  "this device": "本设备",
  "logged out": "已登出",
  "online now": "当前在线",
  "last login: {day}": "上次登录：{day}",
  "Allow again": "重新允许登录",
  "Log out all other devices": "登出其他所有设备",
  "“{name}” can log in again.": "“{name}”可以重新登录。",
  "“{name}” was logged out. It can't log in until you allow it again.": "“{name}”已登出，在您重新允许之前无法登录。",
  "All other devices are logged out. They need your password to log in again.":
    "其他设备均已登出。重新登录需要您的密码。",

  // What others learn
  Privacy: "他人可见的信息",
  "Who can see when I'm online?": "谁能看到我在线？",
  "Who can see when I was last active?": "谁能看到我上次在线的时间？",
  "Who can see my read receipts?": "谁能看到我已读消息？",
  "My contacts": "我的联系人",
  "No one": "没有人",

  // What may be collected
  "Your account and logins are always recorded. Everything else is optional, and the chat works the same without it.":
    "只有账号和登录情况始终会被记录。其他信息由您决定，拒绝不影响任何功能。",
  "The app has no privacy policy yet: nothing optional is collected.": "该应用尚未发布隐私政策：不收集任何可选信息。",
  "Saved. This applies from now on.": "已保存，即刻生效。",

  // A copy
  "Export your data": "关于我的全部数据",
  "Download your messages, contacts, groups, devices and logins, to read or to move elsewhere.":
    "您可以获得消息、联系人、群组、设备和登录记录的副本，用于查看或转移到其他服务。",
  "Request export": "获取副本",
  "Request new export": "重新生成副本",
  "Download export": "下载副本",
  "Your export is ready.": "您的副本已准备好。",
  "You can download it until {time}.": "可下载至 {time}。",
  "Your export is being prepared. It will appear here.": "正在生成副本，完成后会自动显示在这里。",
  "It will be ready by {time} at the latest.": "最迟于 {time} 提供。",

  // Requests
  "Correct your data": "信息有误",
  "An administrator can correct anything you can't change above.": "无法在上方自行修改的信息，可由工作人员为您更正。",
  "What needs to be corrected?": "需要更正什么？",
  "Request correction": "申请更正",
  "You'll get a response by {time}.": "将在 {time} 前答复。",
  "response by {time}": "将在 {time} 前答复",
  "Your requests": "我的申请",
  "Data export": "数据副本",
  Correction: "更正",
  "Account deletion": "注销",
  "Human review": "人工复核",
  "Stop data collection": "限制使用",
  "Reduce data collection": "减少收集",
  received: "已收到",
  "in progress": "处理中",
  answered: "已答复",
  refused: "已拒绝",
  closed: "已结束",

  // Deletion
  "Delete my account": "注销账号",
  "You'll be logged out everywhere immediately.": "您会立即在所有设备上登出。",
  "You can change your mind for {time}.": "您可以在 {time}内反悔。",
  "You can change your mind for a limited time.": "您可以在一段时间内反悔。",
  "After that, your messages can no longer be read or restored.": "之后任何人都无法再读取您的消息，也无法恢复。",
  "This is permanent. Your account and messages can't be restored.": "此操作不可撤销。任何人都无法恢复您的账号和消息。",
  "Type your username to confirm: {user}": "请输入您的用户名以确认：{user}",
  "That isn't your username.": "用户名不正确。",
  "1 day": "1 天",
  "{count} days": "{count} 天",
  "1 hour": "1 小时",
  "{count} hours": "{count} 小时",
  "1 minute": "1 分钟",
  "{count} minutes": "{count} 分钟",
  "Your account is being deleted. You can change your mind until {time}.": "您的账号正在注销。您可以在 {time} 前反悔。",
  "Your account is being deleted. You can still change your mind.": "您的账号正在注销。您仍可以反悔。",
  "Your account was permanently deleted.": "您的账号已注销，不可撤销。",
  "Keep my account": "保留我的账号",
  Continue: "继续",
  Saved: "已保存",
};
