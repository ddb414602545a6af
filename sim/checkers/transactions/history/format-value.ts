import type { Plain } from '../../../../runtime/schema/data.js';

const ELEMENTS_SHOWN_MAX = 12;
const TEXT_MAX = 60;

/** Formats a value. Lists use Jepsen's notation, `[1 2 3]`, and only the end of a long list is shown. */
export function formatValue(value: Plain | undefined): string {
  if (value === undefined) return '?';
  if (value === null) return 'nil';
  if (Array.isArray(value)) {
    const elements = value as readonly Plain[];
    const isLong = elements.length > ELEMENTS_SHOWN_MAX;
    const shown = (isLong ? elements.slice(1 - ELEMENTS_SHOWN_MAX) : elements).map(formatValue);
    return `[${isLong ? '… ' : ''}${shown.join(' ')}]`;
  }
  const text = JSON.stringify(value);
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX - 1)}…`;
}
