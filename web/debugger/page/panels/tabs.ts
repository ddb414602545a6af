import type { Command } from '../commands.js';
import { box, button, element, fill, scrollTo, type Child } from '../elements.js';
import type { Session } from '../session.js';
import type { WhatIf } from '../what-if.js';
import { databaseList, statementsIn } from './database-list.js';
import { comparison, eventList, moveWithinList } from './event-list.js';
import { faultList } from './fault-list.js';
import { filterList } from './filter-list.js';
import { storyList } from './story-list.js';

/** Builds the tabbed panel and the shortcuts that switch tabs. */
export function tabs(
  session: Session,
  whatIf: WhatIf | undefined,
): { readonly panel: HTMLElement; readonly commands: readonly Command[] } {
  const lists: Readonly<Record<string, () => readonly Child[]>> = {
    Story: () => storyList(session),
    Events: () => eventList(session),
    Filters: () => filterList(session),
    ...(whatIf && { Faults: () => faultList(session, whatIf), Compare: () => comparison(session, whatIf) }),
    ...(statementsIn(session.active).length > 0 && { Database: () => databaseList(session) }),
  };
  const names = Object.keys(lists);
  const pane = element('div', { className: 'pane', role: 'tabpanel' });
  const buttons = names.map((name) => button(name, () => session.showTab(name), { role: 'tab' }));
  const { cause, story } = session.active;
  let current = cause && 'Database' in lists ? 'Database' : story.length > 0 ? 'Story' : 'Events';
  Object.assign(session, { tabs: names, firstTab: current, tab: current });
  function show(name: string): void {
    if (name !== current) pane.scrollTop = 0;
    current = name;
    for (const tab of buttons) tab.ariaSelected = String(tab.textContent === name);
    fill(pane, ...lists[name]!());
    scrollTo(pane, pane.querySelector('[aria-current=true]'));
  }
  session.on(['runs', 'active', 'tab'], () => show(session.tab));
  session.on(['selection'], () => {
    if (current === 'Events' && moveWithinList(pane, session.event)) return;
    // The other tabs contain forms, and rendering them again would discard the user's input.
    if (['Story', 'Events', 'Compare'].includes(current)) show(current);
  });
  session.on(['matches'], () => current === 'Events' && show(current));
  session.on(['fault'], () => session.showTab('Faults'));
  const widen = (): void => {
    wide.ariaPressed = String(pane.parentElement!.classList.toggle('wide-list'));
    show(current);
  };
  const wide = button('Wide', widen, { className: 'link wide', ariaPressed: 'false' });
  return {
    panel: box('panel lists', box('head', element('div', { role: 'tablist' }, ...buttons), wide), pane),
    commands: [
      ...names.map((name, index) => ({
        key: String(index + 1),
        description: `Show the ${name} tab`,
        run: () => (session.showTab(name), buttons[index]!.focus()),
      })),
      { key: 'f', description: 'Toggle the full-width list', run: widen },
    ],
  };
}
