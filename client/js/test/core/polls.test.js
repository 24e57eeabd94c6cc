import assert from "node:assert/strict";
import { test } from "node:test";
import { isOver, shareOf, takesVote, toggled } from "../../../chat/src/polls/rules.js";
import { pollOf } from "../../src/core/message.js";
import { loadPoll, vote } from "../../src/core/polls.js";
import { forward } from "../../src/core/writing.js";
import { BOB, change, line, message, Talk } from "./talk.js";

const LUNCH = {
  question: "Lunch?",
  options: ["Pizza", "Sushi"],
  multiple: true,
  counts: [0, 0],
  voters: 0,
  version: 0,
};

/** An open conversation whose last message is a poll. */
function withPoll() {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  talk.store.open(BOB);
  talk.say(message(1, "📊 Lunch?\n1. Pizza\n2. Sushi", { poll: LUNCH }));
  const poll = () => talk.store.getMessage(BOB, 1).poll;
  return {
    talk,
    poll,
    state: () => [poll().counts, poll().mine],
    push: (frame) => talk.say({ type: "poll_changed", conversation: BOB, seq: 1, voters: 1, ...frame }),
  };
}

test("counts follow their versions, and those of the end are final", () => {
  const { talk, poll, state, push } = withPoll();
  const { options } = poll();
  push({ counts: [1, 0], version: 1, mine: [0] });
  push({ counts: [1, 1], version: 3, voters: 2 });
  assert.deepEqual(state(), [[1, 1], [0]], "the vote of another user leaves one's own");
  assert.deepEqual(talk.store.getConversation(BOB).lastMessage.poll, poll());

  const before = talk.store.getMessages(BOB);
  push({ counts: [2, 0], version: 2 });
  push({ counts: [9, 9], version: 9, seq: 7 });
  assert.equal(talk.store.getMessages(BOB), before, "neither an old frame nor one about another message shows");

  talk.say(change(2, "poll_closed", 1, { counts: [1, 2], voters: 3 }));
  push({ counts: [1, 1], version: 4, voters: 2 });
  assert.deepEqual([poll().closed, poll().counts, poll().voters], [true, [1, 2], 3]);
  assert.equal(poll().options, options);
  talk.say(change(3, "recalled", 1));
  assert.equal(poll(), undefined);
});

test("a vote shows without the frame that tells of it, and loading finds what was missed", () => {
  const { talk, state } = withPoll();
  vote(talk.store, BOB, 1, [1, 0]);
  const [asked] = talk.asked("vote");
  assert.deepEqual(asked.choices, [0, 1]);
  talk.answer(asked, { type: "ack", seq: 0 });
  assert.deepEqual(state()[1], [0, 1]);
  const answer = (poll, votes = []) =>
    talk.answer(talk.asked("get_poll")[0], { type: "poll", poll: { ...LUNCH, ...poll }, votes, more: false });
  answer({ counts: [1, 1], version: 1, mine: [0, 1] });
  assert.deepEqual(state()[0], [1, 1]);

  // On another device the user took the vote back.
  const id = loadPoll(talk.store, BOB, 1);
  answer({ counts: [0, 1], version: 3 }, [{ user: "bob", choices: [1], time_ms: 5 }]);
  assert.deepEqual(state(), [[0, 1], []]);
  const { value } = talk.take("settle").find(({ settle }) => settle === id);
  assert.deepEqual(value.votes, [{ user: "bob", choices: [1], time: 5 }]);
});

test("a forwarded poll is a new one, which shows before it is sent", () => {
  const { talk, push } = withPoll();
  push({ counts: [1, 0], version: 1, mine: [0] });
  forward(talk.store, BOB, talk.store.getMessage(BOB, 1));
  const { kind, question, options, multiple } = talk.asked("send")[0].body;
  assert.deepEqual([kind, question, options, multiple], ["poll", "Lunch?", ["Pizza", "Sushi"], true]);
  const { text, poll } = talk.store.getMessages(BOB).items.at(-1);
  assert.deepEqual([text, poll], ["Lunch?", pollOf(LUNCH)]);
});

test("what a press on an option means", () => {
  const poll = pollOf({ ...LUNCH, counts: [2, 1], voters: 2, ends_ms: 100 });
  assert.deepEqual(toggled(poll, [1], 0), [0, 1]);
  assert.deepEqual(toggled({ ...poll, multiple: false }, [1], 0), [0]);
  assert.deepEqual(toggled(poll, [1], 1), []);
  assert.deepEqual([isOver(poll, 99), isOver(poll, 100)], [false, true]);
  assert.equal(takesVote({ ...poll, voteOnce: true }, 0), true);
  assert.equal(takesVote({ ...poll, voteOnce: true, mine: [0] }, 0), false);
  assert.deepEqual([shareOf(poll, 1), shareOf(pollOf(LUNCH), 1)], [0.5, 0]);
});
