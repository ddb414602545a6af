import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { RANGES, type Range } from '../api/ranges.js';
import { hrefWith, replaceQuery, useLocation } from '../location.js';

const TYPING_PAUSE_MS = 250;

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

/** A search box that keeps its value in a query field of the URL. */
export function TextFilter({ field, label, hint }: FilterProps & { readonly hint: string }): VNode {
  const value = useLocation().query[field] ?? '';
  const [typed, setTyped] = useState(value);
  const timer = useRef<number | undefined>(undefined);
  useEffect(() => {
    if (timer.current === undefined && typed.trim() !== value) setTyped(value);
  }, [value]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const type = (text: string): void => {
    setTyped(text);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      timer.current = undefined;
      replaceQuery({ [field]: text.trim(), ...FIRST_PAGE });
    }, TYPING_PAUSE_MS);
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
      />
    </label>
  );
}

type SelectProps = FilterProps & {
  readonly options: readonly (readonly [value: string, label: string])[];
  /** Other query fields that a change resets. */
  readonly resets?: Readonly<Record<string, undefined>>;
};

/** A drop-down list that keeps its value in a query field of the URL. The first option is the default. */
export function SelectFilter({ field, label, options, resets }: SelectProps): VNode {
  return (
    <label class="field narrow">
      {label}
      <select
        value={useLocation().query[field] ?? options[0]?.[0]}
        onChange={({ currentTarget }) => replaceQuery({ [field]: currentTarget.value, ...FIRST_PAGE, ...resets })}
      >
        {options.map(([value, text]) => (
          <option value={value}>{text}</option>
        ))}
      </select>
    </label>
  );
}

/** A date and time in the browser's time zone. The URL holds it as milliseconds since the epoch. */
export function TimeFilter({ field, label }: FilterProps): VNode {
  const date = new Date(Number(useLocation().query[field]));
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000);
  return (
    <label class="field">
      {label}
      <input
        type="datetime-local"
        defaultValue={Number.isNaN(local.getTime()) ? '' : local.toISOString().slice(0, 16)}
        onChange={({ currentTarget }) =>
          replaceQuery({ [field]: Date.parse(currentTarget.value) || undefined, ...FIRST_PAGE })
        }
      />
    </label>
  );
}
