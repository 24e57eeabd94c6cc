// What the reader of spreadsheets says about rows and files. `said.js` explains the places.

/** @type {Record<string, string>} */
export const ofLists = {
  '{first} in a column "user"': "{first}（填在“user”列中）",
  "is the same as row {1}": "与第 {1} 行相同",
  "has the same user id as row {1}, {name}: {rest}": "与第 {1} 行的用户 ID 相同（{name}）：{rest}",
  "each person needs an id of their own": "每个人都需要自己的 ID",
  "if these are two people, give them different ids": "如果是两个人，请使用不同的 ID",
  "the name {text} is not valid: {rest}": "姓名 {text} 无效：{rest}",
  "has a character that cannot be read": "含有无法读取的字符",
  "{text} is not a person": "{text} 不是人员",
  "has only {text}: if this is a person, add a mail address": "只有 {text}：如果这是一个人，请补充邮箱地址",
  "{text} is not an email address": "{text} 不是邮箱地址",
  "the spreadsheet has rounded the user id {text}: format the column as text":
    "表格对用户 ID {text} 做了舍入：请将该列设为文本格式",
  "the spreadsheet has rounded the password: format the column as text": "表格对密码做了舍入：请将该列设为文本格式",
  "has no user id, mail address or name": "没有用户 ID、邮箱地址或姓名",
  "no user id can be derived from {text}: add one": "无法根据 {text} 生成用户 ID：请填写一个",
  "the user id derived from {text} is longer than {1} characters": "根据 {text} 生成的用户 ID 超过 {1} 个字符",
  "the user id {name} has a special meaning: choose another one": "用户 ID {name} 有特殊含义：请换一个",
  "the password is too short or too long: from {1} to {2} characters": "密码长度应为 {1} 到 {2} 个字符",
  "user {name} was erased, and the id cannot be used again: add another one":
    "用户 {name} 已被删除，其 ID 不能再用：请换一个",
  "user {name} exists as {text}: ids that differ only in case are the same user. Write {text}, or add another id":
    "用户 {name} 已以 {text} 存在：ID 不区分大小写。请写作 {text}，或换一个 ID",
  "user {name} exists, with another name or mail address: if this is another person, add an id":
    "用户 {name} 已存在，但姓名或邮箱不同：如果是另一个人，请填写 ID",
  "{first}: open the list in your spreadsheet program, and save it as CSV UTF-8 (.csv)":
    "{first}：请用表格程序打开名单，另存为 CSV UTF-8（.csv）",
  "the file is empty": "文件为空",
  "the file is {text}, not a table": "文件不是表格（{text}）",
  "the spreadsheet cannot be read: {text}": "无法读取表格：{text}",
  "the file is damaged: {text}": "文件已损坏：{text}",
  "the file is protected with a password: {text}": "文件有密码保护：请去掉密码后保存",
  "the table has a header row, but no people: {text}": "表格只有标题，没有人员",
  "row {1} has a quotation mark that is never closed: {text}": "第 {1} 行的引号没有闭合：请删除它，或另存为 .xlsx",
  "no column of user ids, names or mail addresses was found; the first row is {text}: name the columns {rest}":
    "未找到用户 ID、姓名或邮箱列；第一行是 {text}。请在第一行写明列标题",
  "the list has more than {1} rows: split it, or use campanile user import": "名单超过 {1} 行：请拆分，或使用命令",
  "another list is being processed: try again in a moment": "正在读取另一份名单，请稍后重试",
};
