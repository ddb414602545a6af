// A process takes its time zone and language from its own environment, like a container.
import { Globals, onHost, runningProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { TimeZone } from './time-zone.js';

type Method = (...args: unknown[]) => unknown;
type FormatOptions = Intl.DateTimeFormatOptions | undefined;

const HostDate = Date.prototype.constructor as DateConstructor;
const hostIntl = Intl;
const hostLanguage = new Intl.Collator().resolvedOptions().locale;
const hostDateString = Reflect.get(HostDate.prototype, 'toTimeString');
const hostFormat = Object.getOwnPropertyDescriptor(Intl.DateTimeFormat.prototype, 'format')!;

/** The methods that take a language, with the position of that argument. */
const LOCALIZED = (
  [
    [HostDate.prototype, 0, 'toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'],
    [Number.prototype, 0, 'toLocaleString'],
    [BigInt.prototype, 0, 'toLocaleString'],
    [String.prototype, 0, 'toLocaleLowerCase', 'toLocaleUpperCase'],
    [String.prototype, 1, 'localeCompare'],
  ] as [object, number, ...string[]][]
).flatMap(([owner, position, ...names]) =>
  names.map((name) => ({ owner, position, name, original: Reflect.get(owner, name) as Method })),
);

export class Locale {
  /** Undefined while the process and the host both use UTC. */
  zone: TimeZone | undefined;
  readonly language: string;

  constructor(private readonly process: Process) {
    const { LC_ALL, LC_MESSAGES, LANG } = process.params.env;
    this.language =
      /^[a-z]{2,3}(_[A-Z]{2})?\b/.exec(LC_ALL ?? LC_MESSAGES ?? LANG ?? '')?.[0].replace('_', '-') ?? 'en-US';
  }

  /** Call this inside the process, when it starts and whenever `TZ` changes. */
  apply(variable: string | undefined): void {
    const name = variable?.replace(/^:?(.*\/zoneinfo\/)?/, '').replace(/^(\/etc\/localtime|UTC0)$/, '') || 'UTC';
    const isHostUtc = hostDateString.call(new HostDate(0)).endsWith('(Coordinated Universal Time)');
    if (name === 'UTC' && isHostUtc && this.zone === undefined && this.language === hostLanguage) return;
    try {
      this.zone = onHost(() => TimeZone.named(name));
    } catch {
      this.process.refuse(`the time zone TZ=${variable}`, 'use a name such as Europe/Paris');
    }
    this.process.local(Globals).assign([...this.zone.dateMethods(), ...this.localizedMethods()]);
  }

  /** Returns the process's `Intl`. A formatter that is given no date uses the node's wall clock. */
  createIntl(original: object = hostIntl): object {
    const intl = Object.create(original) as Record<string, unknown>;
    for (const name of Object.getOwnPropertyNames(hostIntl)) {
      const type = intl[name] as Method;
      if (!('supportedLocalesOf' in type)) continue;
      const construct = (_type: unknown, args: unknown[], target: object = type): object => {
        const isForDates = name === 'DateTimeFormat';
        const created = Reflect.construct(
          type,
          this.withDefaults(args, 0, isForDates),
          target as Method,
        ) as Intl.DateTimeFormat;
        return isForDates ? withSimulatedNow(created) : created;
      };
      intl[name] = new Proxy(type, { construct, apply: (_type, _this, args: unknown[]) => construct(type, args) });
    }
    return intl;
  }

  private localizedMethods(): readonly Replacement[] {
    return LOCALIZED.map(({ owner, position, name, original }) => {
      const complete = (args: unknown[]): unknown[] => this.withDefaults(args, position, owner === HostDate.prototype);
      return [
        owner,
        name,
        function (this: unknown, ...args: unknown[]) {
          return original.apply(this, complete(args));
        },
      ];
    });
  }

  private withDefaults(args: unknown[], position: number, needsZone: boolean): unknown[] {
    const [given = [], options] = args.slice(position) as [string | string[] | undefined, FormatOptions];
    // The last language is used if none of the others is known, as for 'default'.
    args[position] = given.length === 0 ? this.language : [given, this.language].flat();
    if (needsZone && options?.timeZone === undefined) args[position + 1] = { ...options, timeZone: this.zone?.name };
    return args;
  }
}

function withSimulatedNow(formatter: Intl.DateTimeFormat): Intl.DateTimeFormat {
  const format = hostFormat.get!.call(formatter) as (date: unknown) => string;
  const formatToParts = formatter.formatToParts.bind(formatter);
  const orNow = <T>(date: T): T | number =>
    date ?? Math.floor((runningProcess()?.wallUs() ?? HostDate.now() * 1000) / 1000);
  return Object.defineProperties(formatter, {
    format: { value: (date?: Date) => format(orNow(date)), configurable: true },
    formatToParts: { value: (date?: Date) => formatToParts(orNow(date)), configurable: true },
  });
}
