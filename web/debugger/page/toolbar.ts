import { countBelow } from '../timeline/timeline.js';
import { listenToKeys, simulationCommands, steppingCommands, viewCommands, type Command } from './commands.js';
import { box, button, element, fill, note, span } from './elements.js';
import type { Session } from './session.js';
import type { WhatIf } from './what-if.js';
import { numberText } from './format.js';

/** Builds the buttons, the search box, the keyboard shortcuts and the help dialog. */
export function toolbar(session: Session, whatIf: WhatIf | undefined, tabCommands: readonly Command[]): HTMLElement {
  const help = element('dialog', { ariaLabel: 'Help' });
  const search = searchBox(session);
  const moves = [steppingCommands(session), whatIf ? simulationCommands(session, whatIf) : [], viewCommands(session)];
  const general: readonly Command[] = [
    { key: 't', label: 'Theme', description: 'Toggle dark mode', run: followTheme(session) },
    { key: '?', label: '?', description: 'Help', run: () => help.showModal() },
  ];
  const commands = [...moves.flat(), ...search.commands, ...tabCommands, ...general];
  listenToKeys(commands);
  fill(
    help,
    element('h2', {}, 'Keys'),
    box('keys', ...commands.map(({ key, description }) => box('', element('kbd', {}, key), description))),
    note(
      'Drag the chart to pan, and scroll to zoom. Drag a fault to move it, or its right edge to change its duration. Drag the selected message to delay it.',
    ),
    note(
      'Search for any words of an event, for a step, or for field=value. To find a sequence, write: took after expired of the same job.',
    ),
    button('Close', () => help.close()),
  );
  const stretched = element('input', { type: 'checkbox', onchange: () => session.stretch(stretched.checked) });
  const stretch = element('label', { title: "Space the story's events evenly (x)" }, stretched, 'Stretch time');
  session.on(['view', 'runs'], () => {
    stretched.checked = session.viewport.isStretched;
    stretch.hidden = session.runs.every(({ story }) => story.length === 0);
  });
  return element('nav', {}, ...moves.map(buttonGroup), stretch, search.form, buttonGroup(general), help);
}

function buttonGroup(commands: readonly Command[]): HTMLElement {
  return box(
    'group',
    ...commands.map(
      ({ key, label, description, run }) =>
        label && button(label, run, { title: `${description} (${key})`, ariaLabel: description }),
    ),
  );
}

/** Follows the system theme. Returns a function that toggles the theme. */
function followTheme(session: Session): () => void {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const set = (isDark?: boolean): void => {
    document.documentElement.classList.toggle('dark', isDark);
    session.notify('view');
  };
  system.onchange = () => set(system.matches);
  set(system.matches);
  return () => set();
}

function searchBox(session: Session): { readonly form: HTMLElement; readonly commands: readonly Command[] } {
  const input = element('input', {
    type: 'search',
    ariaLabel: 'Search',
    placeholder: 'Search: words, field=value, or A after B',
  });
  const count = span('note');
  const next = (direction: 1 | -1): void =>
    session.stepAmong(Array.isArray(session.matches) ? session.matches : [], direction);
  input.oninput = () => void session.find('');
  const onsubmit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (session.matches === undefined && input.value.trim() !== '') {
      const found = session.find(input.value);
      fill(count, 'searching…');
      await found;
    }
    if (Array.isArray(session.matches)) session.showTab('Events');
    next(1);
  };
  session.on(['matches', 'selection'], () => {
    const { matches, event, query } = session;
    // A link can set the query too.
    if (query !== '') input.value = query;
    if (matches === undefined || matches instanceof Error) return fill(count, matches?.message);
    fill(
      count,
      matches.length === 0
        ? 'no matches'
        : `${numberText(countBelow(matches, event + 1))} of ${numberText(matches.length)}`,
    );
  });
  return {
    form: element('form', { role: 'search', onsubmit }, input, count),
    commands: [
      { key: '/', description: 'Search; Esc leaves the field', run: () => input.select() },
      { key: 'n', description: 'Next match', run: () => next(1) },
      { key: 'N', description: 'Previous match', run: () => next(-1) },
    ],
  };
}
