export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

/** Control characters except tab and line feed, line separators, and the characters that reorder text. */
const CONTROLS = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;

/** Writes control characters as `\u001b`. JSON uses the same notation, so a JSON document keeps its value. */
export function escapeControls(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(CONTROLS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The escape sequences that set a terminal's colours. */
const COLOURS = new RegExp(`${String.fromCharCode(27)}\\[[\\d;]*m`, 'g');

export const withoutColours = (output: string): string => output.replace(COLOURS, '');

/** For example `850 ms`, `4.2 s` or `3 h 5 min`. A negative duration means that two clocks disagree, and counts as 0. */
export function formatDuration(ms: number): string {
  if (ms < 999.5) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 59_500) return `${Number((ms / 1_000).toFixed(ms < 10_000 ? 1 : 0))} s`;
  const inTwoUnits = (count: number, perLarge: number, large: string, small: string): string =>
    `${Math.floor(count / perLarge)} ${large}${count % perLarge === 0 ? '' : ` ${count % perLarge} ${small}`}`;
  if (ms < HOUR_MS - 500) return inTwoUnits(Math.round(ms / 1_000), 60, 'min', 's');
  if (ms < DAY_MS - 30_000) return inTwoUnits(Math.round(ms / MINUTE_MS), 60, 'h', 'min');
  return inTwoUnits(Math.round(ms / HOUR_MS), 24, 'd', 'h');
}

/** For example `5 min ago` or `in 3 h`. */
export function formatRelative(atMs: number, nowMs: number): string {
  const ms = Math.abs(atMs - nowMs);
  if (ms < 2_000) return 'now';
  const units = [
    [2 * DAY_MS, DAY_MS, 'days'],
    [HOUR_MS, HOUR_MS, 'h'],
    [MINUTE_MS, MINUTE_MS, 'min'],
  ] as const;
  const [, unitMs, unit] = units.find(([fromMs]) => ms >= fromMs) ?? [0, 1_000, 's'];
  const amount = `${Math.round(ms / unitMs)} ${unit}`;
  return atMs < nowMs ? `${amount} ago` : `in ${amount}`;
}

const CLOCK = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;
const DATE_TIME = { month: 'short', day: 'numeric', ...CLOCK } as const;
const clock = new Intl.DateTimeFormat(undefined, CLOCK);
const dateTime = new Intl.DateTimeFormat(undefined, DATE_TIME);
const fullTime = new Intl.DateTimeFormat(undefined, { ...DATE_TIME, year: 'numeric', timeZoneName: 'short' });

export const formatClock = (atMs: number): string => clock.format(atMs);
export const formatTime = (atMs: number): string => dateTime.format(atMs);
export const formatFullTime = (atMs: number): string => fullTime.format(atMs);

export function formatTimeIn(atMs: number, timeZone: string): string {
  try {
    return new Date(atMs).toLocaleString(undefined, { ...DATE_TIME, weekday: 'short', second: undefined, timeZone });
  } catch {
    // The browser's time zone database can be older than the node's.
    return formatFullTime(atMs);
  }
}

export const formatCount = (count: number): string => count.toLocaleString();

/** For example `1 run` or `1,200 runs`. */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Turns a state such as `UNDO_FAILED` or `timed-out` into a label. */
export function labelOf(state: string): string {
  return state.charAt(0).toUpperCase() + state.slice(1).toLowerCase().replace(/[-_]/g, ' ');
}

/** An attempt's detail is one line with the reason, and then a stack trace or the end of the output. */
export function splitDetail(detail = ''): { readonly reason: string; readonly output: string } {
  const [reason = '', ...rest] = detail.split('\n');
  return { reason, output: withoutColours(rest.join('\n')).trimEnd() };
}
