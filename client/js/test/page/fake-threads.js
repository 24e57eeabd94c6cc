// Threads for the client with sample data: the group's messages 3 and 7 have answers.

export function addThreads(client, { group, histories, message, update }) {
  const ids = [];
  const { getConversation, getConversations } = client;

  function begin(thread, answers, unread = 0) {
    const id = client.conversationId({ conversation: group, thread });
    const all = answers.map(([from, text], place) =>
      message(group, thread * 100 + place, from, 40 - thread - place, text, { thread, replyTo: thread }),
    );
    const last = all.at(-1);
    const first = histories.get(group).find((item) => item.seq === thread);
    if (last) first.answers = { count: all.length, lastSeq: last.seq, lastTime: last.time, lastFrom: last.from };
    histories.set(id, [first, ...all]);
    ids.push(id);
    const head = last?.seq ?? thread;
    const place = { conversation: group, thread, kind: "group", title: "Bell ringers", head, read: head - unread };
    update(id, {
      ...place,
      first,
      count: all.length,
      following: Boolean(last),
      unread,
      lastMessage: last,
      activeAt: last?.time,
    });
  }

  const talk = [
    ["bob", "Can we begin at eight? My train comes late."],
    ["alice", "Eight is fine."],
    ["layla", "الثامنة مناسبة لي أيضاً."],
    ["erin", "Then I will ask the vicar to leave the small door open for us, as last year."],
  ];
  begin(3, talk, 2);
  begin(7, [["carol", "Softly, please."]]);

  let listed;
  Object.assign(client, {
    hasThreads: () => true,
    getConversation(target) {
      if (target.thread && !ids.includes(client.conversationId(target))) begin(target.thread, []);
      return getConversation(target);
    },
    getConversations() {
      const all = getConversations();
      if (listed?.all !== all) listed = { all, list: { ...all, items: all.items.filter(({ thread }) => !thread) } };
      return listed.list;
    },
    open(target) {
      const [, thread] = target.match(/^t:(\d+)/) ?? [];
      if (thread) client.getConversation({ conversation: group, thread: Number(thread) });
      return () => {};
    },
    getThreads() {
      const items = ids.map(getConversation).filter(({ following, count }) => following && count);
      return { items, hasMore: false, loading: false, unread: items.filter(({ unread }) => unread).length };
    },
    loadMessage: async (_, seq) => [group, ...ids].flatMap((id) => histories.get(id)).find((item) => item.seq === seq),
    followThread: async (id, following) => update(id, { following }),
  });
}
