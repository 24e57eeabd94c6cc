// @ts-check
// The ring tone, and what the caller hears meanwhile. They are computed, so there is no file to load.

const SAMPLES_PER_SECOND = 16_000;
/** A note that began or ended at once would click. */
const FADE_SECONDS = 0.01;

/** Pitches in hertz, one after the other, and then silence until the period is over. Times are in seconds. */
const TONES = {
  ringing: { pitches: [988, 784, 880, 587, 784, 988], length: 0.24, period: 2.8, volume: 0.3, decay: 7 },
  calling: { pitches: [425], length: 1, period: 4, volume: 0.06, decay: 0 },
};

/** A buffer in a loop keeps its pace in a hidden tab, where timers do not. @param {(typeof TONES)["ringing"]} tone */
function bufferOf({ pitches, length, period, volume, decay }) {
  const buffer = new AudioBuffer({ length: period * SAMPLES_PER_SECOND, sampleRate: SAMPLES_PER_SECOND });
  const samples = buffer.getChannelData(0);
  for (let place = 0; place < samples.length; place++) {
    const time = place / SAMPLES_PER_SECOND;
    const pitch = pitches[Math.floor(time / length)] ?? 0;
    const since = time % length;
    const fade = Math.min(1, since / FADE_SECONDS, (length - since) / FADE_SECONDS);
    samples[place] = volume * fade * Math.exp(-decay * since) * Math.sin(2 * Math.PI * pitch * since);
  }
  return buffer;
}

/** Plays until `signal`, in one of the browser's tabs. @param {keyof typeof TONES} name @param {AbortSignal} signal */
export function playTone(name, signal) {
  const audio = new AudioContext();
  const ended = new Promise((resolve) => signal.addEventListener("abort", () => resolve(audio.close())));
  function play() {
    if (signal.aborted) return undefined;
    const source = new AudioBufferSourceNode(audio, { buffer: bufferOf(TONES[name]), loop: true });
    source.connect(audio.destination);
    source.start();
    return ended;
  }
  // A tab that the user has not touched may make no sound. Its `resume` waits, so it leaves the lock to another tab.
  audio
    .resume()
    .then(() => navigator.locks.request(`campanile-${name}`, { signal }, play))
    // Frames without storage have no locks.
    .catch(play);
}
