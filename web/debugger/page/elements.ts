export type Child = Node | string | false | undefined;

/** An element with properties and children. Strings become text, never markup. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = Object.assign(document.createElement(tag), properties);
  fill(made, ...children);
  return made;
}

/** Replaces the children. A button that had the focus hands it to its successor of the same name, so that the keyboard keeps its place. */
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

/** Scrolls a pane, and not the page around it, until the child is in sight. */
export function scrollTo(pane: HTMLElement, child: Element | null | undefined): void {
  if (!child) return;
  const [outer, inner] = [pane.getBoundingClientRect(), child.getBoundingClientRect()];
  if (inner.top >= outer.top && inner.bottom <= outer.bottom) return;
  pane.scrollTop += inner.top - outer.top - Math.max(0, outer.height - inner.height) / 2;
}
