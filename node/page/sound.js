// The chime. Browsers keep a page silent until the person has clicked or typed in it.

import { sleep } from './clock.js';

/** The length of the chime, in seconds. */
const LENGTH = 0.4;

/** The time in ms within which sound starts if it is allowed. A browser that forbids it never answers. */
const STARTING = 1000;

/** @type {AudioContext | undefined} */
let audio;

let busyUntil = 0;

/** Tries to start the sound, and resolves to true if it can play. */
export async function startSound() {
  audio ??= new AudioContext();
  if (audio.state !== 'running') await Promise.race([audio.resume().catch(() => {}), sleep(STARTING)]);
  return audio.state === 'running';
}

/** Plays the chime. Calls that come together share one. */
export function chime() {
  if (audio?.state !== 'running' || audio.currentTime < busyUntil) return;
  const tone = new OscillatorNode(audio, { frequency: 880 }), volume = new GainNode(audio), now = audio.currentTime;
  busyUntil = now + LENGTH;
  volume.gain.setValueAtTime(0.15, now).exponentialRampToValueAtTime(0.001, busyUntil);
  tone.connect(volume).connect(audio.destination);
  tone.start();
  tone.stop(busyUntil);
}
