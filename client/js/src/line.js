/** @import { News } from "./connector.js" */
/** @import { Refused } from "./core/link-types.js" */
/** @import { QueueNote } from "./tabs.js" */
/** @import { AskFrame } from "./types.js" */
import { Connector } from "./connector.js";

/** How often a tab looks whether the one with the connection is alive, and how long that one has for its answer. */
const CHECK_MS = 3_000;
const ANSWER_MS = 2_000;
/** After the last connection ended for good, the tab that had it stays first in line until the others have heard of it. */
const LAST_WORD_MS = 1_000;

/**
 * What tabs tell each other. The tab with the connection leads.
 * @typedef {{ lead: string } | { join: string } | { leave: string } | { check: true, isHidden?: boolean } | { wake: true } | { end: Refused }
 *   | { ask: AskFrame, tab: string } | { news: News, to?: string, leader?: string } | QueueNote} Note
 */

/**
 * @typedef {object} LineOptions
 * @property {string} name The same for all tabs of this account.
 * @property {string} tab This tab's own id.
 * @property {LockManager | undefined} locks Without them the tab has a connection of its own.
 * @property {ConstructorParameters<typeof Connector>[0]} link
 * @property {(note: QueueNote) => void} hear Another tab has changed the queue.
 * @property {(isSender: boolean) => void} leads This tab gets the connection, or loses it.
 * @property {(wasAway?: boolean) => void} catchUp The storage, this tab and the others may differ in their queues.
 * @property {() => void} tick Timers may be overdue.
 * @property {() => void} loggedOut Another tab has logged out, perhaps without a token to tell the service with.
 * @property {() => void} hide The user turns to something else, and may not come back.
 * @property {() => void} leave The page is being left: the last moment to send something.
 */

/** @param {AbortSignal} signal */
const aborted = (signal) =>
  new Promise((resolve) => (signal.aborted ? resolve(0) : signal.addEventListener("abort", resolve)));

/**
 * What leads to the service. All tabs share one connection: the one that holds the lock has it. When that one closes, the next
 * in line gets the lock.
 */
export class Line {
  #options;
  #tell;
  /** Ends everything that waits or is held. */
  #end = new AbortController();
  #ended;
  /** Ends the lead, and the wait for it, when the page is frozen or this line ends. */
  #awake = new AbortController();
  /** @type {BroadcastChannel | undefined} */
  #channel;
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #timer;
  /** Only in the tab that leads. @type {Connector | undefined} */
  #connector;
  /** @type {string | undefined} */
  #leader;
  /** The others, while this tab leads. @type {Set<string>} */
  #followers = new Set();
  /** Tabs whose end this one waits for. @type {Set<string>} */
  #watched = new Set();
  #up = false;
  #heardAt = 0;
  #isSeizing = false;
  /** When another tab last showed that it is visible. */
  #seenAt = 0;

  /** @param {LineOptions} options @param {(news: News) => void} tell */
  constructor(options, tell) {
    this.#options = options;
    this.#tell = tell;
    this.#ended = aborted(this.#end.signal);
  }

  start() {
    const { name, tab, locks } = this.#options;
    this.#tell({ state: { status: "connecting" } });
    this.#followPage();
    if (!locks) return this.#lead();
    this.#options.leads(false);
    // Others see by this lock that the tab lives, so they hear of it after that.
    this.#lock(` ${tab}`, () => {
      this.#channel = new BroadcastChannel(name);
      this.#channel.onmessage = ({ data }) => this.#note(data);
      this.#options.catchUp(true);
      this.#timer = setInterval(() => this.#check(), CHECK_MS);
      this.#join();
      return this.#ended;
    }).catch(() => {
      if (this.#channel) return;
      // Pages that may not store anything are refused locks: sandboxed frames, for example.
      this.#options.locks = undefined;
      this.#lead();
    });
  }

  /** The browser answers pings for a frozen page. So the service would take its user for present, and notify of nothing. */
  #followPage() {
    /** @param {string} name @param {(event: any) => void} act */
    const on = (name, act) => globalThis.addEventListener?.(name, act, { capture: true, signal: this.#end.signal });
    for (const name of ["visibilitychange", "pagehide"]) on(name, this.#options.hide);
    on("blur", ({ target }) => target === globalThis && this.#options.hide());
    on("freeze", this.#sleep);
    on("resume", this.#rise);
    on("pageshow", this.#rise);
    on("pagehide", ({ persisted }) => {
      if (!persisted) return;
      this.#options.leave();
      this.#sleep();
    });
  }

  #sleep = () => {
    this.#awake.abort();
    this.#resign();
    this.#tell({ state: { status: "connecting" } });
  };

  #rise = () => {
    if (!this.#awake.signal.aborted) return;
    this.#awake = new AbortController();
    if (!this.#options.locks) return this.#lead();
    if (!this.#channel) return;
    this.#options.catchUp(true);
    this.#join();
  };

  /** @param {AskFrame} frame */
  ask(frame) {
    const { tab } = this.#options;
    if (this.#connector) this.#connector.ask(tab, frame);
    else this.#post({ ask: frame, tab });
  }

  /** Tells the other tabs. @param {QueueNote} note */
  share(note) {
    this.#post(note);
  }

  /** The connection may be gone without a word. */
  wake() {
    if (this.#connector) return this.#connector.wake();
    this.#post({ wake: true });
    this.#check();
  }

  /** A line that no tab shares hears of logouts on this channel. @param {string} name @param {() => string} app */
  followLogouts(name, app) {
    const channel = new BroadcastChannel(name);
    channel.onmessage = ({ data: { end, apps } }) => (!apps || apps.includes(app())) && this.#endAll(end);
    this.#ended.then(() => channel.close());
  }

  /** Ends this tab's part; others go on. */
  drop() {
    this.#tell = () => {};
    clearInterval(this.#timer);
    this.#post({ leave: this.#options.tab });
    this.#connector?.drop();
    this.#end.abort();
    this.#awake.abort();
    this.#channel?.close();
    this.#channel = undefined;
  }

  /** The end for all tabs, of which they have heard. */
  retire() {
    if (!this.#connector || !this.#channel) return this.drop();
    this.#tell = () => {};
    this.#connector.drop();
    this.#channel.onmessage = null;
    setTimeout(() => this.drop(), LAST_WORD_MS);
  }

  /** The end for all tabs, without a word of the service. @param {Refused} refusal */
  end(refusal) {
    this.#post({ end: refusal });
    this.#endAll(refusal);
  }

  /** @param {Refused} refusal */
  #endAll(refusal) {
    const tell = this.#tell;
    tell({ down: refusal });
    tell({ state: { status: "closed", reason: refusal.message ?? "", refusal } });
  }

  /** @param {string} which @param {() => unknown} use @param {LockOptions} [how] */
  async #lock(which, use, how) {
    const { name, locks } = this.#options;
    await locks?.request(name + which, how?.steal ? how : { signal: this.#end.signal, ...how }, use);
  }

  /** @param {Note} note */
  #post(note) {
    this.#channel?.postMessage(note);
  }

  /** Takes the connection from the tab that has it. */
  seize() {
    if (this.#connector || this.#isSeizing || this.#awake.signal.aborted) return;
    this.#isSeizing = true;
    this.#stand({ steal: true });
  }

  /** Stands in line for the connection. @param {LockOptions} [how] */
  #stand(how) {
    const { signal } = this.#awake;
    if (signal.aborted) return;
    const lead = () => {
      if (how) this.#isSeizing = false;
      if (!signal.aborted) this.#lead();
      return aborted(signal);
    };
    this.#lock("", lead, how ?? { signal }).catch(() => signal.aborted || this.#deposed());
  }

  #join() {
    this.#stand();
    this.#post({ join: this.#options.tab });
  }

  #lead() {
    const { tab, link } = this.#options;
    if (this.#awake.signal.aborted) return;
    this.#fell();
    this.#options.leads(true);
    // The login reads the storage after this, so the whole queue is here before any of it leaves.
    this.#options.catchUp();
    this.#post({ lead: tab });
    const isHidden = () => globalThis.document?.hidden && Date.now() - this.#seenAt > 2 * CHECK_MS;
    this.#connector = new Connector({ ...link, isHidden }, (news) => this.#spread(news));
    this.#connector.start();
  }

  /** This tab did not answer, and another one has taken the connection. */
  #deposed() {
    if (!this.#connector) return;
    this.#resign();
    this.#join();
  }

  #resign() {
    this.#connector?.drop();
    this.#connector = undefined;
    this.#leader = undefined;
    this.#followers.clear();
    this.#fell();
    this.#options.leads(false);
  }

  /** @param {News} news */
  #spread(news) {
    const answer = "answer" in news;
    if (answer && news.tab !== this.#options.tab) return this.#post({ news, to: news.tab });
    if (!answer && this.#followers.size) this.#post({ news });
    this.#heard(news);
  }

  /** @param {Note} note */
  #note(note) {
    if ("end" in note) {
      this.#endAll(note.end);
      this.#options.loggedOut();
    } else if ("act" in note || "messages" in note || "drop" in note || "upload" in note) this.#options.hear(note);
    else if (this.#connector) this.#serve(this.#connector, note);
    else if ("lead" in note) this.#led(note.lead);
    else if ("news" in note && (!note.to || note.to === this.#options.tab)) {
      this.#leader = note.leader ?? this.#leader;
      this.#heard(note.news);
    }
  }

  /** @param {Connector} connector @param {Note} note */
  #serve(connector, note) {
    const { tab: leader } = this.#options;
    if ("wake" in note || "join" in note || ("check" in note && !note.isHidden)) this.#seenAt = Date.now();
    if ("ask" in note) connector.ask(note.tab, note.ask);
    else if ("wake" in note) connector.wake();
    else if ("leave" in note) this.#followers.delete(note.leave);
    else if ("check" in note) {
      // The browser holds back the timers of a tab that nobody sees.
      connector.tick();
      this.#options.tick();
      this.#post({ lead: leader });
    } else if ("join" in note) {
      const to = note.join;
      this.#followers.add(to);
      this.#watch(to);
      connector.tick();
      this.#options.catchUp();
      this.#post({ news: { state: connector.state }, to, leader });
      const present = connector.link.present();
      if (present) this.#post({ news: present, to });
    }
  }

  /** @param {string} leader */
  #led(leader) {
    this.#heardAt = Date.now();
    if (this.#leader === leader) return;
    this.#leader = leader;
    this.#fell();
    this.#options.catchUp();
    this.#post({ join: this.#options.tab });
  }

  /** @param {News} news */
  #heard(news) {
    if ("up" in news) {
      this.#fell();
      this.#up = true;
    } else if ("down" in news) this.#up = false;
    else if (!("state" in news) && !this.#up) return;
    this.#tell(news);
  }

  /** The connection that was there is gone. */
  #fell() {
    const wasUp = this.#up;
    this.#up = false;
    if (wasUp) this.#tell({ down: undefined });
  }

  /** A tab that closes may have stored more than it has told. @param {string} tab */
  #watch(tab) {
    if (this.#watched.has(tab)) return;
    this.#watched.add(tab);
    const gone = () => {
      this.#followers.delete(tab);
      this.#watched.delete(tab);
      this.#options.catchUp();
    };
    this.#lock(` ${tab}`, gone, { mode: "shared" }).catch(() => {});
  }

  /** Whether the tab with the connection answers. If not, this one takes it. */
  async #check() {
    if (this.#connector) return;
    const askedAt = Date.now();
    this.#post({ check: true, isHidden: globalThis.document?.hidden });
    await new Promise((resolve) => setTimeout(resolve, ANSWER_MS));
    if (this.#heardAt < askedAt) this.seize();
  }
}
