import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { Dialog } from './components/action.js';
import { href } from './location.js';

const SHORTCUTS = [
  ['j', 'Next row'],
  ['k', 'Previous row'],
  ['Enter', 'Open the row'],
  ['x', 'Select the row'],
  ['/', 'Search'],
  ['?', 'Show this list'],
] as const;

/** A view in the navigation. Pressing `g` and then `key` opens it. */
export type Destination = { readonly view: string; readonly label: string; readonly key: string };

export function useShortcuts(destinations: readonly Destination[], showHelp: () => void): void {
  useEffect(() => {
    let previousKey = '';
    const handle = (event: KeyboardEvent): void => {
      const { key, target, ctrlKey, metaKey, altKey } = event;
      const isTyping = (target as Element).closest('input:not([type=checkbox]), textarea, select, dialog') !== null;
      if (isTyping || ctrlKey || metaKey || altKey) return;
      const destination = previousKey === 'g' ? destinations.find((one) => one.key === key) : undefined;
      previousKey = key;
      if (destination !== undefined) location.assign(href(destination.view));
      else if (key === 'j' || key === 'k') focusRow(key === 'j' ? 1 : -1);
      else if (key === 'x') (target as Element).closest('tr')?.querySelector<HTMLElement>('[type=checkbox]')?.click();
      else if (key === '/') focusSearch();
      else if (key === '?') showHelp();
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', handle);
    return () => removeEventListener('keydown', handle);
  }, [destinations.length]);
}

function focusRow(step: 1 | -1): void {
  const links = [...document.querySelectorAll<HTMLElement>('td.main > a')];
  const current = links.findIndex((link) => link.closest('tr')?.contains(document.activeElement));
  links[current < 0 ? 0 : current + step]?.focus();
}

/** Focuses the view's search box. A view without one leads to the search of runs. */
function focusSearch(): void {
  const search = document.querySelector<HTMLElement>('[type=search]');
  if (search !== null) return search.focus();
  addEventListener('hashchange', () => requestAnimationFrame(focusSearch), { once: true });
  location.assign(href('runs'));
}

type HelpProps = { readonly destinations: readonly Destination[]; readonly onClose: () => void };

export function ShortcutHelp({ destinations, onClose }: HelpProps): VNode {
  const rows = [...SHORTCUTS, ...destinations.map(({ key, label }) => [`g ${key}`, `Go to ${label}`] as const)];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl class="shortcuts">
        {rows.map(([keys, meaning]) => (
          <div>
            <dt>
              {keys.split(' ').map((key) => (
                <kbd>{key}</kbd>
              ))}
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </Dialog>
  );
}
