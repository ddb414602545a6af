/**
 * An element with a text. Whatever users have written comes into the page here, as text.
 *
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name
 * @param {string} className
 * @param {string} text
 * @returns {HTMLElementTagNameMap[K]}
 */
export function element(name, className = '', text = '') {
  const made = document.createElement(name);
  if (className !== '') made.className = className;
  if (text !== '') made.textContent = text;
  return made;
}

/**
 * The element of the page with this id.
 *
 * @param {string} id
 * @returns {HTMLElement}
 */
export function byId(id) {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no #${id}`);
  return found;
}

/**
 * Shows a text in an element that is there, and touches nothing where it is the same.
 *
 * @param {Element} shown
 * @param {string} text
 */
export function say(shown, text) {
  if (shown.textContent !== text) shown.textContent = text;
}

/**
 * Like `say`, for several parts: a text that is replaced by the same would lose what the reader has selected in it.
 *
 * @param {Element} shown
 * @param {readonly Node[]} parts
 */
export function showParts(shown, parts) {
  if (parts.map(({ textContent }) => textContent).join('') !== shown.textContent) shown.replaceChildren(...parts);
}

/**
 * @param {string} label
 * @param {() => void} pressed
 * @returns {HTMLButtonElement}
 */
export function button(label, pressed) {
  const made = element('button', '', label);
  made.type = 'button';
  made.addEventListener('click', pressed);
  return made;
}

/** @type {WeakMap<Element, (item: any) => void>} */
const updates = new WeakMap();

/**
 * Makes a list show these items, in this order. What is shown already stays as it is, with its focus; what somebody has opened stays until it is closed.
 *
 * @template T
 * @param {Element} list
 * @param {readonly T[]} items
 * @param {(item: T) => string} keyOf
 * @param {(item: T) => { row: HTMLLIElement, update: (item: T) => void }} make
 */
export function showRows(list, items, keyOf, make) {
  const known = new Map([...list.children].map((row) => [/** @type {HTMLElement} */ (row).dataset['key'], row]));
  const keys = new Set(items.map(keyOf));
  for (const [key, row] of known) {
    if (!keys.has(key ?? '') && row.querySelector('details[open]') === null) row.remove();
  }
  items.forEach((item, place) => {
    const key = keyOf(item);
    let row = known.get(key);
    if (row === undefined) {
      const made = make(item);
      made.row.dataset['key'] = key;
      updates.set(made.row, made.update);
      row = made.row;
    }
    updates.get(row)?.(item);
    if (list.children[place] !== row) list.insertBefore(row, list.children[place] ?? null);
  });
}
