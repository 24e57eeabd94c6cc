// The sentences of My data in Chinese, which are not those of the chat as well.

/** @type {Record<string, string>} */
export const chinese = {
  "To the chat": "进入聊天",
  "Log in to see and change what is kept about you.": "登录后即可查看和更改有关您的数据。",
  "Show my data": "查看我的数据",
  "One moment…": "请稍候…",
  "Is it you?": "是您本人吗？",
  "Enter your password once more. So a stranger cannot do this on a phone that you left lying about.":
    "请再次输入密码，以免他人在您的手机上进行此操作。",
  "Log in with {name} once more. You then come back to this place.": "请再次通过 {name} 登录，之后会回到此处。",
  "It is confirmed that it is you. Press the button once more.": "已确认是您本人，请再按一次按钮。",
  "To keep your account, log in once more.": "如需保留账号，请再次登录。",
  "All other devices are logged out.": "其他所有设备均已登出。",

  // Questions
  "That device is logged out. Now change the password of your organization's account.":
    "该设备已登出。请立即修改您在组织中的账号密码。",
  "A device logged in with your account.": "有一台设备登录了您的账号。",
  "A device logged out other devices of yours.": "有一台设备将您的其他设备登出。",
  "Your password was changed.": "您的密码已被修改。",
  "Somebody asked for a copy of your data, or for another mail address.":
    "有人申请了您的数据副本，或申请更改邮箱地址。",
  "Yes, it was me": "是我",
  "No, it was not": "不是我",
  "Good. Nothing else is to be done.": "好的，无需其他操作。",
  "That device is logged out. Now set a new password, so that the old one stops working.":
    "该设备已登出。请立即设置新密码，以免他人用旧密码登录。",

  // The user
  "About me": "关于我",
  "My name": "我的姓名",
  "Saved. Others see your new name.": "已保存。其他人会看到您的新名字。",
  "My mail address": "我的邮箱地址",
  "My mail address: {address}": "我的邮箱地址：{address}",
  "Save the address": "保存地址",
  "Saved. Notices about your account go there.": "已保存。有关账号的通知会发送到该地址。",
  "My password": "我的密码",

  // Devices
  "Where I am logged in": "我的登录设备",
  "this device": "本设备",
  "logged out": "已登出",
  "online now": "当前在线",
  "last login: {day}": "上次登录：{day}",
  "Let it in again": "重新允许登录",
  "Log out all others": "登出其他所有设备",
  "“{name}” can log in again.": "“{name}”可以重新登录。",
  "“{name}” is logged out. It stays out until you let it in again.": "“{name}”已登出，在您重新允许之前无法登录。",
  "All other devices are logged out. To log in there, your password is needed.":
    "其他设备均已登出。重新登录需要您的密码。",

  // What others learn
  "What others learn": "他人可见的信息",
  "Who sees that I am online?": "谁能看到我在线？",
  "Who sees when I was last here?": "谁能看到我上次在线的时间？",
  "Who learns that I have read a message?": "谁能看到我已读消息？",
  "My contacts": "我的联系人",
  Nobody: "没有人",

  // What may be collected
  "Only your account and your logins are always recorded. Everything else is up to you, and refusing it changes nothing else.":
    "只有账号和登录情况始终会被记录。其他信息由您决定，拒绝不影响任何功能。",
  "The app has no privacy policy yet: nothing optional is collected.": "该应用尚未发布隐私政策：不收集任何可选信息。",
  "Saved. It counts from now on.": "已保存，即刻生效。",

  // A copy
  "Everything about me": "关于我的全部数据",
  "You get a copy of your messages, contacts, groups, devices and logins, to read and to take elsewhere.":
    "您可以获得消息、联系人、群组、设备和登录记录的副本，用于查看或转移到其他服务。",
  "Get a copy": "获取副本",
  "Make a new copy": "重新生成副本",
  "Download the copy": "下载副本",
  "Your copy is ready.": "您的副本已准备好。",
  "You can fetch it until {time}.": "可下载至 {time}。",
  "Your copy is being made. It appears here by itself.": "正在生成副本，完成后会自动显示在这里。",
  "It comes by {time} at the latest.": "最迟于 {time} 提供。",

  // Requests
  "Something is wrong": "信息有误",
  "Whatever you cannot change above, people can correct for you.": "无法在上方自行修改的信息，可由工作人员为您更正。",
  "What is to be corrected?": "需要更正什么？",
  "Ask for a correction": "申请更正",
  "You get an answer by {time}.": "将在 {time} 前答复。",
  "answer by {time}": "将在 {time} 前答复",
  "My requests": "我的申请",
  "A copy of my data": "数据副本",
  "A correction": "更正",
  "Deleting my account": "注销",
  "A review by people": "人工复核",
  "Collecting nothing more": "限制使用",
  "Collecting less": "减少收集",
  received: "已收到",
  "being done": "处理中",
  answered: "已答复",
  refused: "已拒绝",
  closed: "已结束",

  // Deletion
  "Delete my account": "注销账号",
  "You are logged out everywhere at once.": "您会立即在所有设备上登出。",
  "You can change your mind for {time}.": "您可以在 {time}内反悔。",
  "For a while you can change your mind.": "您可以在一段时间内反悔。",
  "After that nobody can read your messages any more, and nobody can bring them back.":
    "之后任何人都无法再读取您的消息，也无法恢复。",
  "This is final. Nobody can bring your account or your messages back.":
    "此操作不可撤销。任何人都无法恢复您的账号和消息。",
  "Write your user name to be sure: {user}": "请输入您的用户名以确认：{user}",
  "That is not your user name.": "用户名不正确。",
  "1 day": "1 天",
  "{count} days": "{count} 天",
  "1 hour": "1 小时",
  "{count} hours": "{count} 小时",
  "1 minute": "1 分钟",
  "{count} minutes": "{count} 分钟",
  "Your account is being deleted. You can change your mind until {time}.": "您的账号正在注销。您可以在 {time} 前反悔。",
  "Your account is being deleted. You can still change your mind.": "您的账号正在注销。您仍可以反悔。",
  "Your account is deleted. This is final.": "您的账号已注销，不可撤销。",
  "Keep my account after all": "保留我的账号",
  "Go on": "继续",
  Saved: "已保存",
};
