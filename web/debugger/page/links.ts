import { button, fill, span } from './elements.js';
import { applyView, linkOf, placeOf, planIn, selectPlace, type Complain } from './link-format.js';
import type { Session } from './session.js';
import type { WhatIf } from './what-if.js';

/** Marks the history entries that the debugger wrote, as opposed to a link that the user has just entered. */
const OWN_ENTRY = 'orrery';
const PROBLEMS_MAX = 3;

/**
 * Keeps the URL up to date, and follows links such as `#step=n1:17`. Each selection gets a history entry. Back and
 * Forward change the selection and the fault plan, and leave the filters, the tab and the search as they are.
 * @param notice Shows what is wrong with a link.
 */
export function followLinks(session: Session, whatIf: WhatIf | undefined, notice: HTMLElement): void {
  let place = '';
  /** The link that is being followed, which takes a while if it has a plan. */
  let pending: URLSearchParams | undefined;
  let isKeyHeld = false;
  const write = (): void => {
    if (pending !== undefined || isKeyHeld) return;
    const [link, before] = [linkOf(session), place];
    place = placeOf(session);
    if (place !== before) history.pushState(OWN_ENTRY, '', link);
    else if (link !== location.hash) history.replaceState(OWN_ENTRY, '', link);
  };
  const follow = async (withView: boolean): Promise<void> => {
    const link = (pending = new URLSearchParams(location.hash.slice(1)));
    const problems: string[] = [];
    const complain: Complain = (problem) => void problems.push(problem);
    await followPlan(link, session, whatIf, complain);
    if (pending !== link) return;
    selectPlace(link, session, complain);
    if (withView) applyView(link, session, complain);
    showProblems(notice, problems);
    pending = undefined;
    place = placeOf(session);
    history.replaceState(OWN_ENTRY, '', linkOf(session));
  };
  // One action can select several events in a row. Only the last one gets an entry.
  session.on(['selection', 'runs', 'filters', 'tab', 'matches'], () => queueMicrotask(write));
  // So does a key that is held down, because browsers throttle pages that change their URL many times a second.
  addEventListener('keydown', ({ repeat }) => (isKeyHeld = repeat), { capture: true });
  for (const type of ['keyup', 'blur']) addEventListener(type, () => ((isKeyHeld = false), write()));
  addEventListener('popstate', ({ state }) => void follow(state !== OWN_ENTRY));
  void follow(true);
}

async function followPlan(
  link: URLSearchParams,
  session: Session,
  whatIf: WhatIf | undefined,
  complain: Complain,
): Promise<void> {
  const plan = planIn(link, complain);
  if (whatIf === undefined) return plan && complain('Its plan cannot be run, because this run is not a simulation.');
  if (JSON.stringify(plan) === JSON.stringify(session.changed?.plan)) whatIf.cancel();
  else if (plan === undefined) whatIf.discard();
  else await whatIf.run(plan);
}

function showProblems(notice: HTMLElement, problems: readonly string[]): void {
  notice.hidden = problems.length === 0;
  fill(
    notice,
    span('bad', `A part of this link was ignored. ${problems.slice(0, PROBLEMS_MAX).join(' ')}`),
    button('Close', () => (notice.hidden = true)),
  );
}
