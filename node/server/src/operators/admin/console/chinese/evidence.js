// Chinese: what nodes say about the promises. `said.js` explains the places in braces.

/** @type {Record<string, string>} */
export const ofEvidence = {
  "a test login was in the log after {1} ms, with all fields": "测试登录在 {1} 毫秒后记入日志，字段齐全",
  "an unknown client is rejected by all {1} lists of clients": "全部 {1} 份客户端名单都会拒绝未知客户端",
  "no copy of a user's data was made for staff or an authority yet": "尚未为员工或主管部门制作过用户数据副本",
  "no incident has made a notice to users necessary yet": "尚未发生需要通知用户的事件",
  "no user has requested anything about personal data yet": "尚无用户提出过个人数据请求",
  "no user in the sample has given consent that could be withdrawn": "抽查的用户中尚无人给出可撤回的同意",
  "no user was erased yet": "尚未删除过用户",
  "test data that was sealed for one app can be opened for that app only": "为某应用加密的测试数据只有该应用能打开",
  "the clock is unreliable: nothing is removed until it is right": "时钟不可靠：校准之前不会移除任何内容",
  "the newest records have no action of an administrator": "最近的记录中没有管理员的操作",
  "{1} recent actions of administrators were recorded in advance": "最近 {1} 次管理员操作均已事先记录",
  "the newest logins have no field that needs consent": "最近的登录没有需要同意的字段",
  "the newest logins report nothing about their devices": "最近的登录没有报告设备信息",
  "{1} users in a sample of {2} apps have given consent; there are no other keys":
    "抽查 {2} 个应用，{1} 名用户给出了同意；没有其他密钥",
  "{1} incidents with notices to users, and none is overdue": "{1} 个事件需要通知用户，均未逾期",
  "{1} listeners, {2} of them off loopback, and none of those answers without TLS":
    "{1} 个监听端口，其中 {2} 个对外，均不接受未加密的请求",
  "{1} bytes of the newest log files contain no data of the test login in plain text":
    "最新日志文件的 {1} 字节中没有测试登录的明文数据",
  "{1} copies were made for {2} requests, each approved by a second person":
    "为 {2} 个请求制作了 {1} 份副本，每份都经第二人批准",
  "{1} requests are open, none is overdue": "{1} 个请求待答复，均未逾期",
  "{1} playbooks for {2} types of incidents": "{2} 类事件共有 {1} 个预案",
  "{1} stored types, {2} personal fields: campanile privacy datamap": "{1} 种存储数据，{2} 个个人信息字段",
  "{1} erasures are pending, none is late; this node has no key of the last {2} erased users":
    "{1} 项删除待完成，均未逾期；本节点没有最近 {2} 名已删除用户的密钥",
  "{1} fields in the newest logins need consent, and have it": "最近登录中有 {1} 个字段需要同意，均已取得",
  "{1} fields in the newest logins, all in the dictionary": "最近登录中有 {1} 个字段，全部在目录中",
  "login: {1} days of at most {2}, usage: {3} days of at most {4}, admin: {5} days of at most {6}, incident: {7} days of at most {8}":
    "登录日志：{1} 天（最多 {2} 天），使用日志：{3} 天（最多 {4} 天），管理日志：{5} 天（最多 {6} 天），事件日志：{7} 天（最多 {8} 天）",
  "{first}: campanile app client add": "{first}。请在“应用”页面指定允许的客户端",
  "{name} lets in all pages, {rest}": "{name} 允许所有页面，{rest}",
  "{name} lets in all installed apps, {rest}": "{name} 允许所有已安装应用，{rest}",
  "{name} lets in all pages": "{name} 允许所有页面",
  "{name} lets in all installed apps": "{name} 允许所有已安装应用",
  "and {1} more": "另有 {1} 项",
  // Broken promises
  "{name} has an overdue request: campanile privacy requests": "{name} 有逾期的请求，见“隐私”页面",
  "a user of {name} has withdrawn {text}, but its key still exists": "{name} 的一名用户已撤回 {text}，但其密钥仍然存在",
  "the erasure of a user of {name} is more than a day late": "{name} 的一名用户的删除已逾期一天以上",
  "app {name} has a list of clients, but accepts an unknown one": "应用 {name} 有客户端名单，却接受了未知客户端",
  "a copy of disclosure {name} was made without a second person's approval": "第 {name} 号副本未经第二人批准即已制作",
  "a notice to users about incident {name} is overdue: campanile incident show {text}":
    "事件 {name} 对用户的通知已逾期",
  "{text} was recorded, but is not in the dictionary": "记录了目录之外的 {text}",
  "{name} was recorded without consent": "未经同意记录了 {name}",
  "{name} answers without TLS": "{name} 接受未加密的请求",
  "a test login was not recorded: {text}": "测试登录未被记录：{text}",
  "a login is recorded without {text}": "登录记录缺少 {text}",
  "{text} contains personal data in plain text": "{text} 含有明文个人数据",
  "cannot be checked: {text}": "无法核实：{text}",
};
