//! The words of the pages in an archive, in the languages of the product.

use crate::people::language::Language;

impl Language {
    pub(super) fn tag(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::Chinese => "zh-Hans",
        }
    }

    /// Returns a phrase in this language. Phrases without a translation stay in English.
    pub(crate) fn text(self, english: &str) -> &str {
        let known = || CHINESE.iter().find(|(known, _)| *known == english).map(|(_, chinese)| *chinese);
        match self {
            Self::English => english,
            Self::Chinese => known().unwrap_or(english),
        }
    }

    /// Returns a phrase with a number in the place of `{n}`.
    pub(super) fn count(self, one: &str, many: &str, number: usize) -> String {
        self.text(if number == 1 { one } else { many }).replace("{n}", &number.to_string())
    }
}

/// Phrases in English and Chinese.
const CHINESE: &[(&str, &str)] = &[
    ("Your data", "您的数据"),
    ("Data of {user}", "{user} 的数据"),
    (
        "Everything that the app {app} keeps of {user}, except what is listed at the end.",
        "应用 {app} 保存的关于 {user} 的全部数据，文末所列内容除外。",
    ),
    ("Not in this copy", "本副本不包含"),
    ("Passwords, codes and keys, which would let others in.", "密码、验证码和密钥，因为他人可借此登录。"),
    ("A staff account of the same person.", "同一人的工作人员账号。"),
    (
        "Records of security incidents, restrictions and disclosures, if there are any.",
        "安全事件、限制措施和披露的记录（如有）。",
    ),
    ("Notices of changes for the app's backend, which are kept for four days.", "发给应用后端的变更通知，保存四天。"),
    ("Questions about unusual logins.", "关于异常登录的询问。"),
    (
        "Marks for mentions, for hidden read receipts, and for deletions on one side.",
        "提及、隐藏的已读回执以及仅对自己删除的消息的位置。",
    ),
    ("Groups' lists of bans, mutes, invites and requests to join.", "群组的封禁、禁言、邀请和入群申请列表。"),
    ("Messages that wait for a moderator, and the reports of others.", "等待审核的消息，以及他人提交的举报。"),
    ("Choices in secret polls, which only the poll shows to the voter.", "匿名投票中的选择，仅在投票中向投票人显示。"),
    ("Previews of pictures, and files that no message shows now.", "图片的缩略图，以及当前没有消息显示的文件。"),
    ("Older states of this data in backups.", "备份中这些数据的较早状态。"),
    ("Edits, reactions and other acts", "编辑、回应及其他操作"),
    ("Notifications by", "通知渠道"),
    ("Push token", "推送令牌"),
    ("Push token for calls", "通话推送令牌"),
    ("Kind of account", "账号类型"),
    ("Last mail about missed messages", "最近一封未读消息邮件"),
    ("Data that the app {app} keeps of {user}.", "应用 {app} 保存的关于 {user} 的数据。"),
    ("What others wrote is theirs, and is not in it.", "他人所写的内容属于他人，不包含在内。"),
    ("Made on {time}.", "生成时间：{time}。"),
    ("For", "接收方"),
    ("Legal basis", "法律依据"),
    ("Case", "案件编号"),
    ("Contains", "包含"),
    ("staff of the service", "服务人员"),
    ("the user, at the user's request", "用户本人，应其请求"),
    ("Nothing else was copied.", "未复制其他任何内容。"),
    ("Messages", "消息"),
    ("messages that the user sent, with their files", "用户发送的消息及其文件"),
    ("{n} message", "{n} 条消息"),
    ("{n} messages", "{n} 条消息"),
    ("{n} record", "{n} 条记录"),
    ("{n} records", "{n} 条记录"),
    ("More", "更多"),
    ("For programs", "供程序使用"),
    (
        "The same data as JSON, one record a line, to take it to another service:",
        "相同数据的 JSON 格式，每行一条记录，可转移到其他服务：",
    ),
    ("Back", "返回"),
    (
        "Some records of logins, of use and of who looked at the data may be missing from these times:",
        "以下时段的登录、使用及数据查看记录可能不完整：",
    ),
    ("Earlier messages", "更早的消息"),
    ("Chat with {user}", "与 {user} 的聊天"),
    ("Notes to yourself", "给自己的笔记"),
    ("A group without a name", "未命名的群组"),
    ("taken back", "已撤回"),
    ("expired", "已过期"),
    ("deleted after reading", "阅后已删除"),
    ("deleted after reading, or expired", "阅后已删除或已过期"),
    ("removed by a moderator or the app", "已被管理员或应用移除"),
    ("no longer available", "已不可用"),
    ("edited", "已编辑"),
    ("message", "消息"),
    ("reacted", "回应"),
    ("recalled", "撤回"),
    ("joined", "加入"),
    ("left", "退出"),
    ("kicked", "移出"),
    ("pinned", "置顶"),
    ("unpinned", "取消置顶"),
    ("banned", "封禁"),
    ("unbanned", "解除封禁"),
    ("muted", "禁言"),
    ("unmuted", "解除禁言"),
    ("dissolved", "解散"),
    ("group created", "创建群组"),
    ("group changed", "修改群组"),
    ("role changed", "修改角色"),
    ("nickname changed", "修改昵称"),
    ("poll closed", "结束投票"),
    ("findable changed", "修改可搜索性"),
    ("This file cannot be read any more.", "此文件已无法读取。"),
    ("Location", "位置"),
    ("Contact", "联系人"),
    ("Data of the app", "应用数据"),
    // Parts.
    ("Account and profile", "账号与资料"),
    ("Contacts, blocks and notes", "联系人、屏蔽与备注"),
    ("Conversations", "会话"),
    ("Devices", "设备"),
    ("Consents", "同意记录"),
    ("Requests about the data", "数据相关请求"),
    ("Logins", "登录记录"),
    ("Use", "使用记录"),
    ("Scheduled messages and reminders", "定时消息与提醒"),
    ("Kept by a legal hold", "因法律保全而保留的内容"),
    ("Votes in polls", "投票记录"),
    ("Reports of messages", "提交的举报"),
    ("Who looked at the data", "谁查看过数据"),
    // Names of columns.
    ("Account since", "注册时间"),
    ("Active", "有效"),
    ("Address", "地址"),
    ("Agreed to", "同意的内容"),
    ("App", "应用"),
    ("Child", "儿童"),
    ("Chosen options", "所选选项"),
    ("Conversation", "会话"),
    ("Device", "设备"),
    ("Draft", "草稿"),
    ("Due", "期限"),
    ("File", "文件"),
    ("First seen", "首次使用"),
    ("Folder", "文件夹"),
    ("Has a password", "有密码"),
    ("Has an authenticator app", "有验证器应用"),
    ("Unused recovery codes", "未使用的恢复码"),
    ("Passkeys", "通行密钥"),
    ("Second factor last used", "上次使用第二重验证"),
    ("Second factor last used on", "上次使用第二重验证的设备"),
    ("change factors", "更改第二重验证"),
    ("Kind", "类型"),
    ("Language", "语言"),
    ("Last login", "最近登录"),
    ("Last seen", "最近在线"),
    ("List", "列表"),
    ("Mail address", "邮箱地址"),
    ("Muted until", "免打扰至"),
    ("Name", "名称"),
    ("Nickname", "昵称"),
    ("Note", "备注"),
    ("Picture", "头像"),
    ("Pinned", "置顶"),
    ("Place", "地点"),
    ("Policy", "政策版本"),
    ("Poll", "投票"),
    ("Reason", "原因"),
    ("Removed", "移除时间"),
    ("Request", "请求"),
    ("Role", "角色"),
    ("Secret", "匿名"),
    ("Since", "起始时间"),
    ("State", "状态"),
    ("Steps", "过程"),
    ("Strangers", "陌生人"),
    ("System", "系统"),
    ("Tags", "标签"),
    ("Text", "文字"),
    ("Unread", "未读"),
    ("User", "用户"),
    ("What", "内容"),
    ("When", "时间"),
    ("Who", "谁"),
    ("Who sees that I am online", "谁能看到我在线"),
    ("Who sees when I was last online", "谁能看到我最近在线时间"),
    ("Who learns that I have read", "谁能看到我已读"),
    // Values.
    ("yes", "是"),
    ("no", "否"),
    ("everyone", "所有人"),
    ("contacts", "联系人"),
    ("nobody", "无人"),
    ("member", "成员"),
    ("admin", "管理员"),
    ("owner", "群主"),
    ("contact", "联系人"),
    ("blocked", "已屏蔽"),
    ("marks", "标记"),
    ("folder", "文件夹"),
    ("arrangement", "整理"),
    ("main", "主列表"),
    ("archive", "已归档"),
    ("hidden", "已隐藏"),
    ("asked", "已请求"),
    ("asking", "请求中"),
    ("a copy of the data", "数据副本"),
    ("correction", "更正"),
    ("collect less", "减少收集"),
    ("collect nothing optional", "不收集可选信息"),
    ("a review by staff", "人工复核"),
    ("deletion", "注销"),
    ("received", "已收到"),
    ("verified", "已确认身份"),
    ("running", "处理中"),
    ("delivered", "已答复"),
    ("refused", "已拒绝"),
    ("closed", "已结束"),
    ("scheduled message", "定时消息"),
    ("reminder", "提醒"),
    ("waiting", "等待中"),
    ("sending", "发送中"),
    ("due", "已到时间"),
    ("failed", "发送失败"),
    // Calls.
    ("Calls", "通话记录"),
    ("Video", "视频"),
    ("Length in seconds", "时长（秒）"),
    ("call changed", "接听或结束通话"),
    ("outgoing call", "呼出"),
    ("incoming call", "呼入"),
    ("ringing", "响铃中"),
    ("active", "通话中"),
    ("completed", "已完成"),
    ("lost", "连接中断"),
    ("missed", "未接"),
    ("cancelled", "已取消"),
    ("declined", "已拒接"),
    ("busy", "忙线"),
    // Logins and use.
    ("logged in", "登录"),
    ("login refused", "登录被拒绝"),
    ("logged out", "登出"),
    ("session ended", "会话结束"),
    ("messages", "消息"),
    ("reads", "阅读"),
    ("groups", "群组"),
    ("presence", "在线状态"),
    ("account", "账号"),
    ("session", "会话"),
    ("read history", "阅读历史消息"),
    ("read members", "查看成员"),
    ("read contacts", "查看联系人"),
    ("read profiles", "查看资料"),
    ("read devices", "查看设备"),
    ("create group", "创建群组"),
    ("join group", "加入群组"),
    ("leave group", "退出群组"),
    ("administer group", "管理群组"),
    ("change profile", "修改资料"),
    ("change privacy", "修改隐私设置"),
    ("revoke logins", "登出设备"),
    ("change contact", "修改联系人"),
    ("change consent", "修改同意"),
    ("ask right", "数据请求"),
    // Looks at the user's data.
    ("the account was opened", "查看了账号"),
    ("the account was in a list", "账号出现在列表中"),
    ("records of logins and use were read", "读取了登录和使用记录"),
    ("requests about the data were read", "读取了数据请求"),
    ("an incident was read", "查看了安全事件"),
    ("members of a group were read", "查看了群组成员"),
    ("a copy was made", "制作了副本"),
    ("the state of an erasure was read", "查看了注销状态"),
    ("a backend read the account or its messages", "后端读取了账号或其消息"),
    ("messages were sent to a backend", "消息已发送给后端"),
    ("a way into the account was changed", "账号的登录方式已被更改"),
    ("the data was shown to staff", "数据已向工作人员显示"),
    ("the data was searched", "搜索了数据"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::people::privacy::archive::tables::LABELS;
    use node_control::disclosures::ArchivePart;

    /// A phrase of the pages without a translation would be English among Chinese ones.
    #[test]
    fn every_phrase_of_the_pages_is_translated() {
        let is_known = |phrase: &str| CHINESE.iter().any(|(known, _)| *known == phrase);
        let sources = [include_str!("reading.rs"), include_str!("tables.rs"), include_str!("index.rs")];
        for source in sources.map(|source| source.split("#[cfg(test)]").next().unwrap_or_default()) {
            for (begin, call) in source.match_indices(".text(\"").chain(source.match_indices("named(\"")) {
                let phrase = source[begin + call.len()..].split('"').next().unwrap();
                assert!(is_known(phrase), "{phrase:?}");
            }
        }
        assert!(LABELS.iter().all(|(_, label)| is_known(label)));
        assert!(ArchivePart::ALL.iter().all(|part| is_known(part.title())));
        for kind in node_control::register::left_out_of_copies() {
            assert!(is_known(&kind.what), "{kind:?}");
        }
        let mut known: Vec<_> = CHINESE.iter().map(|(known, _)| known).collect();
        known.sort_unstable();
        known.dedup();
        assert_eq!(known.len(), CHINESE.len(), "a phrase is there twice");
    }
}
