// V8 has one time zone for all threads. A process in another zone gets its own versions of the methods that use local
// time.
import type { Replacement } from '../globals.js';

type DateMethod = (this: Date, ...args: unknown[]) => number;

// The constructor is read from the prototype, because the nondeterminism guard may have wrapped the global.
const HostDate = Date.prototype.constructor as DateConstructor;
const { parse } = HostDate;
const { DateTimeFormat } = Intl;
const methods = Object.getOwnPropertyDescriptors(HostDate.prototype) as unknown as Record<
  string,
  { value: DateMethod }
>;

const DAY_MS = 86_400_000;
const TIME_MAX_MS = 8.64e15;
const OFFSETS_MAX = 10_000;
const FIELDS = ['FullYear', 'Month', 'Date', 'Hours', 'Minutes', 'Seconds', 'Milliseconds'];
const ISO_DATE = /^([+-]\d\d)?\d{4}(-\d\d){0,2}$/;
const HAS_ZONE = /(?<![a-z])(Z|UTC?|GMT|[ECMP][SD]T)(?![a-z])|:\d\d(\.\d+)?\s*([ap]m\s*)?[+-]\d/i;

const zones = new Map<string, TimeZone>();

export class TimeZone {
  readonly name: string;
  private readonly offsets: Intl.DateTimeFormat;
  private readonly dailyOffsetsMs = new Map<number, number>();
  private names: Intl.DateTimeFormat | undefined;

  private constructor(timeZone: string) {
    this.offsets = new DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    this.name = this.offsets.resolvedOptions().timeZone;
  }

  /** @throws RangeError if the zone is unknown. */
  static named(name: string): TimeZone {
    if (!zones.has(name)) zones.set(name, new TimeZone(name));
    return zones.get(name)!;
  }

  /** Converts a local time, given as if it were UTC. A repeated or skipped time has the offset from before the change. */
  toUtc(localMs: number): number {
    const [before, after] = [this.offsetMs(localMs - DAY_MS), this.offsetMs(localMs + DAY_MS)];
    const isAfter = this.offsetMs(localMs - before) !== before && this.offsetMs(localMs - after) === after;
    return localMs - (isAfter ? after : before);
  }

  parse(text: string): number {
    const timeMs = parse(text);
    if (Number.isNaN(timeMs) || ISO_DATE.test(text) || HAS_ZONE.test(text.replace(/\(.*/, ''))) return timeMs;
    return this.toUtc(parse(text + (/\dT\d/i.test(text) ? 'Z' : ' UTC')));
  }

  dateMethods(): readonly Replacement[] {
    const all: Record<string, (date: Date, args: unknown[]) => unknown> = {
      getTimezoneOffset: (date) => Math.trunc((call('getTime', date) - this.shifted(date).getTime()) / 60_000),
      getYear: (date) => this.shifted(date).getUTCFullYear() - 1900,
      toString: (date: Date) => this.describe(date).join(' '),
      toDateString: (date) => this.describe(date)[0],
      toTimeString: (date) => this.describe(date).at(-1),
    };
    for (const field of [...FIELDS, 'Day']) all[`get${field}`] = (date) => call(`getUTC${field}`, this.shifted(date));
    for (const field of FIELDS)
      all[`set${field}`] = (date, args) =>
        call('setTime', date, this.toUtc(call(`setUTC${field}`, this.shifted(date), ...args)));
    return Object.entries(all).map(([name, run]) => [
      HostDate.prototype,
      name,
      function (this: Date, ...args: unknown[]) {
        return run(this, args);
      },
    ]);
  }

  /** A date whose UTC fields are the local fields of the given one. */
  private shifted(date: Date): Date {
    const timeMs = call('getTime', date);
    return new HostDate(timeMs + this.offsetMs(timeMs));
  }

  private describe(date: Date): readonly string[] {
    const local = this.shifted(date);
    if (Number.isNaN(local.getTime())) return ['Invalid Date'];
    const [weekday, day, month, year, time] = local.toUTCString().split(/,? /);
    const [sign, hours, minutes] = this.offsetParts(date.getTime());
    this.names ??= new DateTimeFormat('en-US', { timeZone: this.name, timeZoneName: 'long' });
    const name = this.names.formatToParts(date).at(-1)!.value;
    return [`${weekday} ${month} ${day} ${year}`, `${time} GMT${sign}${hours}${minutes} (${name})`];
  }

  private offsetMs(timeMs: number): number {
    if (this.name === 'UTC' || !(Math.abs(timeMs) < TIME_MAX_MS)) return 0;
    const day = Math.floor(timeMs / DAY_MS);
    const atStart = this.dailyOffsetMs(day);
    return atStart === this.dailyOffsetMs(day + 1) ? atStart : this.exactOffsetMs(timeMs);
  }

  private dailyOffsetMs(day: number): number {
    const { dailyOffsetsMs: known } = this;
    if (known.size > OFFSETS_MAX) known.clear();
    if (!known.has(day)) known.set(day, this.exactOffsetMs(day * DAY_MS));
    return known.get(day)!;
  }

  private exactOffsetMs(timeMs: number): number {
    const [sign, ...parts] = this.offsetParts(timeMs);
    return (sign === '+' ? 1000 : -1000) * parts.reduce((sum, part) => 60 * sum + Number(part), 0);
  }

  private offsetParts(timeMs: number): readonly string[] {
    const [, sign = '+', hours = '00', minutes = '00', seconds = '00'] =
      /GMT(.)(\d\d):(\d\d):?(\d\d)?/.exec(this.offsets.format(timeMs)) ?? [];
    return [sign, hours, minutes, seconds];
  }
}

function call(name: string, date: Date, ...args: unknown[]): number {
  return methods[name]!.value.apply(date, args);
}
