import { onHost } from '../globals.js';

const printed = new Set<string>();

/** Tells the user about something that the simulator ignores, once per thread. */
export function warnOnce(text: string): void {
  if (printed.has(text)) return;
  printed.add(text);
  // The console schedules callbacks, which must not run inside the process.
  onHost(() => setImmediate(() => console.warn(`warning: ${text}`)));
}
