import { PARTS_PER_PAGE } from '../replay/outline.js';

export type Child = Node | string | false | undefined;

/** Creates an element. String children become text nodes and are never parsed as HTML. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = Object.assign(document.createElement(tag), properties);
  fill(made, ...children);
  return made;
}

/** Replaces an element's children. If a button had the focus, the focus moves to the new button with the same name. */
export function fill(parent: Element, ...children: readonly Child[]): void {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  parent.replaceChildren(...children.filter((child) => child !== false && child !== undefined));
  if (focused === null) return;
  const nameOf = ({ ariaLabel, textContent }: Element): string | null => ariaLabel ?? textContent;
  [...parent.querySelectorAll<HTMLElement>(focused.tagName)]
    .find((other) => nameOf(other) === nameOf(focused))
    ?.focus({ preventScroll: true });
}

export function box(className: string, ...children: readonly Child[]): HTMLDivElement {
  return element('div', { className }, ...children);
}

export function span(className: string, ...children: readonly Child[]): HTMLSpanElement {
  return element('span', { className }, ...children);
}

export function button(text: string, onclick: () => unknown, more: Partial<HTMLButtonElement> = {}): HTMLButtonElement {
  return element('button', { type: 'button', onclick: () => void onclick(), ...more }, text);
}

export function note(text: string): HTMLElement {
  return element('p', { className: 'note' }, text);
}

/** Scrolls the pane, but not the window, until the child is visible. */
export function scrollTo(pane: HTMLElement, child: Element | null | undefined): void {
  if (!child) return;
  const [outer, inner] = [pane.getBoundingClientRect(), child.getBoundingClientRect()];
  if (inner.top >= outer.top && inner.bottom <= outer.bottom) return;
  pane.scrollTop += inner.top - outer.top - Math.max(0, outer.height - inner.height) / 2;
}

/** Renders the first items, and a button that shows more. */
export function inBatches<Item>(items: readonly Item[], show: (item: Item) => HTMLElement): HTMLElement[] {
  const rest = items.slice(PARTS_PER_PAGE);
  const more = button(`${rest.length} more`, () => more.replaceWith(...inBatches(rest, show)), { className: 'link' });
  return [...items.slice(0, PARTS_PER_PAGE).map(show), ...(rest.length > 0 ? [more] : [])];
}
