import { attemptsOf } from './attempts.js';
import { element } from './elements.js';
import { read } from './node-api.js';
import { workflowGraph } from './workflow-graph.js';

/** @typedef {import('./workflow-graph.js').StepRun} StepRun */

/**
 * A run of a workflow: its graph, and below it the step that was chosen or else the first that has failed.
 *
 * @param {readonly import('./graph-layout.js').Step[]} steps
 */
export function runView(steps) {
  /** @type {readonly StepRun[]} */
  let runs = [];
  /** @type {string | undefined} */
  let chosen;
  let turns = 0;
  const below = element('div', 'chosen-step');
  const { graph, update: updateGraph } = workflowGraph(steps, (id) => {
    chosen = id;
    void update(runs);
  });
  const update = async (/** @type {readonly StepRun[]} */ latest) => {
    runs = latest;
    const step = runs.find(({ id, state }) => (chosen === undefined ? state === 'FAILED' : id === chosen));
    updateGraph(runs, step?.id);
    if (step === undefined) return;
    const turn = ++turns;
    const parts = [element('h3', '', `Step ${step.id}`), ...(await detailsOf(step))];
    // A text that is replaced by the same would lose what the reader has selected in it.
    const isNew = parts.map(({ textContent }) => textContent).join('') !== below.textContent;
    if (turn === turns && isNew) below.replaceChildren(...parts);
  };
  return { parts: [graph, below], update };
}

/** @param {StepRun} step */
async function detailsOf({ executionId, state, reason }) {
  const brief = [element('p', 'said', reason || state.toLowerCase())];
  if (executionId === '') return brief;
  // The history of a step may have been removed before that of its run.
  const attempts = await read(`tasks/${encodeURIComponent(executionId)}`).then(attemptsOf, () => []);
  return attempts.length === 0 ? brief : attempts;
}
