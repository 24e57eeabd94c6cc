// One voice message or piece of music sounds at a time, in the open conversation.

const RATES = [1, 1.5, 2];

/** `changed(id)`: what is to be shown of a message's sound is another. `next(message)`: what sounds after it, if anything does. */
export function makePlayer(client, { changed, next, failed }) {
  const sound = new Audio();
  let message;
  let rate = 1;
  let brokenAt;

  const lengthMs = () => message.attachment.duration || (Number.isFinite(sound.duration) ? sound.duration * 1_000 : 0);
  const tell = () => message && changed(message.id);

  /** Asks for the address each time: an earlier one may have ended. */
  async function start(wanted, atMs = 0) {
    sound.pause();
    const before = message;
    message = wanted;
    if (before) changed(before.id);
    try {
      const url = await client.getFileUrl(wanted);
      if (message !== wanted) return;
      sound.src = url;
      sound.playbackRate = rate;
      sound.currentTime = atMs / 1_000;
      await sound.play();
    } catch (error) {
      // Another one began, or this one was stopped, before it sounded.
      if (message === wanted && error.name !== "AbortError") failed(error);
    }
  }

  function toggle(wanted) {
    if (message?.id !== wanted.id) return start(wanted);
    if (!sound.paused) return sound.pause();
    return sound.play().catch(() => start(wanted, sound.currentTime * 1_000));
  }

  /** `share` of its length, from 0 to 1. */
  function seek(wanted, share) {
    if (message?.id !== wanted.id) return start(wanted, share * (wanted.attachment.duration ?? 0));
    sound.currentTime = (share * lengthMs()) / 1_000;
  }

  function faster() {
    rate = RATES[(RATES.indexOf(rate) + 1) % RATES.length];
    sound.playbackRate = rate;
    tell();
  }

  for (const name of ["play", "pause", "timeupdate", "durationchange", "seeked"]) sound.addEventListener(name, tell);
  // An address ends after some minutes: then it goes on with another one from where it was.
  sound.addEventListener("error", () => {
    const at = sound.currentTime;
    if (!message || !at || at === brokenAt) return;
    brokenAt = at;
    start(message, at * 1_000);
  });
  sound.addEventListener("ended", () => {
    const following = next(message);
    if (following) start(following);
    else tell();
  });

  return {
    toggle,
    seek,
    faster,
    stop() {
      sound.pause();
      message = undefined;
    },
    /** What is to be shown of a message's sound: undefined if it has not begun. */
    state(id) {
      if (message?.id !== id) return undefined;
      return { playing: !sound.paused, atMs: sound.ended ? 0 : sound.currentTime * 1_000, lengthMs: lengthMs(), rate };
    },
  };
}
