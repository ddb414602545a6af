import { packageLinesOf } from '../../../../sim/explanation/process/process-steps.js';
import type { Simulation } from '../../file/page-data.js';
import { box, button, element, fill, note, scrollTo, span, type Child } from '../elements.js';
import type { Session } from '../session.js';
import { statementsIn } from './database-list.js';
import { SourcePlaces, type Place } from './source-places.js';

export interface SourcePanel {
  readonly panel: HTMLElement;
  /** A link to the innermost stack frame in the actor's own code. */
  linkTo(stack: string): Child;
  /** A link to the function with this source text. */
  linkToFunction(text: string): Child;
  /** A link to a `file:line` of a process. */
  linkToLine(place: string): Child;
}

/** Matches a comment, a string or a keyword within one line. */
const TOKEN =
  /(\/\/.*|\/\*.*?(?:\*\/|$)|^\s*\*.*)|('[^']*'|"[^"]*"|`[^`]*`)|\b(const|let|function|return|if|else|for|while|switch|case|new|throw|import|export|class|interface)\b/;
const TOKEN_CLASSES = ['', 'note', 'good', 'story'];

/**
 * Shows the source code of the selected event's handler. Highlights the handler, and each line that caused an effect
 * such as a send.
 */
export function sourcePanel(session: Session, runner: Simulation['runner']): SourcePanel {
  const { sources } = runner;
  const options = sources
    .map(({ name }, index) => new Option(name, String(index)))
    .sort((a, b) => a.text.localeCompare(b.text));
  const choice = element(
    'select',
    { ariaLabel: 'File', onchange: () => show({ source: Number(choice.value), line: 0 }) },
    ...options,
  );
  const sourceMap = new SourcePlaces(runner);
  const path = box('path');
  const pane = element('div', { className: 'pane', tabIndex: 0 }, note('Select a step to see its code.'));
  // Rendered files are cached, because stepping through events switches back and forth between a few files.
  const files = new Map<number, HTMLElement>();
  let marked: readonly Place[] = [];
  choice.value = '';
  function show(place: Place | undefined): void {
    for (const line of pane.querySelectorAll('.ran')) line.classList.remove('ran');
    if (place === undefined) return;
    if (!files.has(place.source)) {
      if (files.size === 0) pane.replaceChildren();
      files.set(
        place.source,
        pane.appendChild(box('code', ...sources[place.source]!.text.split('\n').map(highlighted))),
      );
    }
    for (const [source, file] of files) file.classList.toggle('away', source !== place.source);
    const lines = files.get(place.source)!.children;
    choice.value = String(place.source);
    for (const { source, line } of marked) if (source === place.source) lines[line]?.classList.add('ran');
    scrollTo(pane, lines[place.line]);
  }
  const link = (place: Place, onclick: () => void): HTMLElement =>
    button(`${sources[place.source]!.name.split('/').at(-1)}:${place.line + 1}`, onclick, { className: 'link' });
  const showStack = (places: readonly Place[]): void => {
    fill(path, ...places.toReversed().map((place) => link(place, () => show(place))));
    show(places[0]);
  };
  const showFunction = (text: string): void => {
    marked = sourceMap.ofWholeFunction(text);
    showStack(marked.slice(0, 1));
  };
  session.on(['inspection'], () => {
    const places = placesOf(session, sourceMap);
    marked = places.marked;
    if (session.active.steps === undefined) showStack(places.stack);
    else show(places.stack[0]);
  });
  return {
    panel: element(
      'section',
      { className: 'panel', ariaLabel: 'Source' },
      box('head', element('h2', {}, 'Source'), choice),
      path,
      pane,
    ),
    linkToFunction: (text) => sourceMap.ofWholeFunction(text).map((place) => link(place, () => showFunction(text)))[0],
    linkToLine: (text) => sourceMap.ofText(text).map((place) => link(place, () => show(place)))[0] ?? text,
    linkTo(stack) {
      const places = sourceMap.ofStack(stack);
      return places[0] && link(places[0], () => showStack(places));
    },
  };
}

/** The lines that the selected event ran, and the call stack to scroll to, innermost first. */
function placesOf(
  { inspection, active }: Session,
  sourceMap: SourcePlaces,
): { readonly marked: readonly Place[]; readonly stack: readonly Place[] } {
  const { turn, recorded, restarts = [] } = inspection instanceof Error ? {} : (inspection ?? {});
  if (recorded !== undefined) {
    const { process } = recorded;
    const lines = process ? [...process.lines, ...packageLinesOf(process)] : (recorded.lines ?? []);
    const marked = lines.flatMap(({ place }) => sourceMap.ofText(place));
    const issued = statementsIn(active).find(({ caller }) => caller?.step === process?.step);
    return { marked, stack: [...sourceMap.ofText(issued?.caller?.place ?? ''), ...marked] };
  }
  const restart = restarts.find(({ by }) => by === 'recover') ?? restarts[0];
  const recovery = sourceMap.ofWholeFunction(restart?.code ?? '');
  if (turn === undefined) return { marked: recovery, stack: recovery.slice(0, 1) };
  if (turn.machine !== undefined) {
    const command = sourceMap.ofWholeFunction(turn.handler);
    return { marked: command, stack: command.slice(0, 1) };
  }
  const { calls } = turn;
  const handler = sourceMap.ofFunction(turn.handler);
  const mainCall =
    calls.find(({ name }) => name === 'throws') ?? calls.find(({ name }) => name === 'observe') ?? calls[0];
  return {
    marked: [...handler, ...calls.flatMap(({ stack }) => sourceMap.ofStack(stack))],
    stack: mainCall === undefined ? handler : sourceMap.ofStack(mainCall.stack),
  };
}

function highlighted(line: string, place: number): HTMLElement {
  const pieces: readonly (string | undefined)[] = line.split(TOKEN);
  const row = box(
    '',
    ...pieces.map((piece, index) => {
      const className = TOKEN_CLASSES[index % TOKEN_CLASSES.length];
      return piece && className ? span(className, piece) : piece;
    }),
  );
  row.dataset['line'] = String(place + 1);
  return row;
}
