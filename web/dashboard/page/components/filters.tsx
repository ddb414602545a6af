import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { RANGES, type Range } from '../api/ranges.js';
import { hrefWith, replaceQuery, useLocation } from '../location.js';

export const TYPING_PAUSE_MS = 250;

/** A changed filter returns to the first page. */
export const FIRST_PAGE = { before: undefined, offset: undefined };

export function RangePicker({ range }: { readonly range: Range }): VNode {
  return (
    <nav class="segments" aria-label="Time range">
      {RANGES.map(({ name, label }) => (
        <a href={hrefWith({ range: name, ...FIRST_PAGE })} title={`Last ${label}`} aria-current={name === range.name}>
          {name}
        </a>
      ))}
    </nav>
  );
}

type FilterProps = { readonly field: string; readonly label: string };

/** A search box that keeps its value in a query field of the URL. It applies after a pause, or when it loses the focus. */
export function TextFilter({ field, label, hint }: FilterProps & { readonly hint: string }): VNode {
  const value = useLocation().query[field] ?? '';
  const [typed, setTyped] = useState(value);
  const timer = useRef<number | undefined>(undefined);
  useEffect(() => {
    if (timer.current === undefined && typed.trim() !== value) setTyped(value);
  });
  useEffect(() => () => clearTimeout(timer.current), []);
  const apply = (text: string): void => {
    clearTimeout(timer.current);
    timer.current = undefined;
    replaceQuery({ [field]: text.trim(), ...FIRST_PAGE });
  };
  const type = (text: string): void => {
    setTyped(text);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => apply(text), TYPING_PAUSE_MS);
  };
  return (
    <label class="field">
      {label}
      <input
        type="search"
        value={typed}
        placeholder={hint}
        autocomplete="off"
        spellcheck={false}
        onInput={({ currentTarget }) => type(currentTarget.value)}
        onBlur={({ currentTarget }) => timer.current !== undefined && apply(currentTarget.value)}
      />
    </label>
  );
}

type SelectProps = FilterProps & {
  readonly options: readonly (readonly [value: string, label: string])[];
  /** The value while the URL has none. Default: the first option. */
  readonly implied?: string;
  /** Other query fields that a change resets. */
  readonly resets?: Readonly<Record<string, undefined>>;
};

/** A drop-down list that keeps its value in a query field of the URL. */
export function SelectFilter({ field, label, options, implied, resets }: SelectProps): VNode {
  const chosen = useLocation().query[field] ?? implied ?? options[0]?.[0];
  return (
    <label class="field narrow">
      {label}
      <select
        value={chosen}
        onChange={({ currentTarget }) => replaceQuery({ [field]: currentTarget.value, ...FIRST_PAGE, ...resets })}
      >
        {options.map(([value, text]) => (
          <option value={value}>{text}</option>
        ))}
        {options.every(([value]) => value !== chosen) && <option>{chosen}</option>}
      </select>
    </label>
  );
}

/** A date and time in the browser's time zone. The URL holds it as milliseconds since the epoch. */
export function TimeFilter({ field, label }: FilterProps): VNode {
  const atMs = Number(useLocation().query[field]);
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    // Setting the value while the user types would restart the part that is being typed.
    if (input.current === null || Object.is(timeIn(input.current), atMs)) return;
    const local = new Date(atMs - new Date(atMs).getTimezoneOffset() * 60_000);
    input.current.value = Number.isNaN(atMs) ? '' : local.toISOString().slice(0, -1);
  }, [atMs]);
  const apply = (chosenMs: number): void =>
    replaceQuery({ [field]: Number.isNaN(chosenMs) ? undefined : chosenMs, ...FIRST_PAGE });
  return (
    <label class="field">
      {label}
      <input
        ref={input}
        type="datetime-local"
        max="9999-12-31T23:59"
        onChange={({ currentTarget }) => apply(timeIn(currentTarget))}
      />
    </label>
  );
}

/** NaN if the field is incomplete. No run is older than 1970, so an earlier time means the same as 0. */
function timeIn({ value }: HTMLInputElement): number {
  return Math.max(0, Date.parse(value));
}
