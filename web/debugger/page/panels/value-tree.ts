import { shortValue } from '../../../../sim/explanation/short-value.js';
import { box, button, element, span } from '../elements.js';

const PARTS_AT_ONCE = 50;

type Part = readonly [name: string, value: unknown];

/** Shows values as trees that unfold on demand. What the reader has unfolded stays so from step to step. */
export class ValueTree {
  private readonly unfolded = new Set<string>();

  /** @param changed paths, as `changesBetween` writes them: they and their parents are marked. */
  show(value: unknown, changed: readonly string[] = []): HTMLElement {
    const parts = partsOf(value);
    return box('tree', ...(parts.length === 0 ? [leafText(value)] : this.rows(parts, '', changed)));
  }

  /** A value in one line, which unfolds where it has parts. */
  row([name, value]: Part, path = name, changed: readonly string[] = []): HTMLElement {
    const isChanged = changed.some((place) => place === path || place.startsWith(`${path}.`));
    const label = name !== '' && element(isChanged ? 'mark' : 'span', { className: 'key' }, `${name}:`);
    const parts = partsOf(value);
    if (parts.length === 0) return box('leaf', label, ` ${leafText(value)}`);
    const details = element(
      'details',
      { open: this.unfolded.has(path) },
      element('summary', {}, label, span('', ` ${shortValue(value, 110)}`)),
    );
    const follow = (): void => {
      this.unfolded[details.open ? 'add' : 'delete'](path);
      if (details.open && details.children.length === 1)
        details.append(box('parts', ...this.rows(parts, `${path}.`, changed)));
    };
    details.ontoggle = follow;
    follow();
    return details;
  }

  private rows(parts: readonly Part[], prefix: string, changed: readonly string[]): HTMLElement[] {
    return inBatches(parts, (part) => this.row(part, prefix + part[0], changed));
  }
}

/** The first items, and a button for the next ones. */
export function inBatches<Item>(items: readonly Item[], show: (item: Item) => HTMLElement): HTMLElement[] {
  const rest = items.slice(PARTS_AT_ONCE);
  const more = button(`${rest.length} more`, () => more.replaceWith(...inBatches(rest, show)), { className: 'link' });
  return [...items.slice(0, PARTS_AT_ONCE).map(show), ...(rest.length > 0 ? [more] : [])];
}

function leafText(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : shortValue(value);
}

function partsOf(value: unknown): readonly Part[] {
  if (typeof value !== 'object' || value === null) return [];
  if (value instanceof Uint8Array)
    return [
      ['first bytes', Array.from(value.subarray(0, 256), (byte) => byte.toString(16).padStart(2, '0')).join(' ')],
    ];
  if (value instanceof Map)
    return Array.from(value, ([key, item]) => [typeof key === 'string' ? key : shortValue(key), item]);
  return Object.entries(value instanceof Set ? [...value] : value);
}
