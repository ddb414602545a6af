import { followChanges } from './changes.js';
import { byId, say, showRows } from './elements.js';
import { executionRow } from './execution-row.js';
import { read } from './node-api.js';
import { describeMembers, describeNode, describeRemoteWorkers, nodeRow, nodesOf, remoteWorkerRow } from './node-row.js';
import { scheduleRow } from './schedule-row.js';
import { fromNow } from './times.js';

/** @typedef {import('./execution-row.js').TaskRow} TaskRow */

/**
 * The polling intervals. The first applies while the change stream is disconnected, and the second while it is
 * connected. Polling never stops, because it keeps times such as "5 sec. ago" current.
 */
const EVERY_MS = 3_000;
const LIVE_EVERY_MS = 15_000;
/** The node caches its API responses for this long. */
const SHARED_MS = 1_100;

let mayChange = false;
/** The cursors of the current and the next page of tasks. '' means the first page, or no next page. */
const place = { before: '', next: '' };
let schedulesShown = 50;
/**
 * Listing failed runs and workflows is expensive for the node. Those lists are fetched when the change stream reports
 * something that affects them, and otherwise only on every tenth refresh.
 */
const SEARCH_EVERY = 10;
let refreshes = 0;
/** @type {Set<() => Promise<void>>} */
const dueSearches = new Set();
/** @type {ReadonlySet<string>} */
let knownFailures = new Set();

const actions = {
  mayChange: () => mayChange,
  /**
   * Runs an action, shows its outcome, and schedules a refresh.
   *
   * @param {string} done
   * @param {() => Promise<unknown>} changing
   */
  async act(done, changing) {
    const outcome = byId('outcome');
    try {
      await changing();
      say(outcome, done);
    } catch (error) {
      say(outcome, /** @type {Error} */ (error).message);
    }
    refreshSoon();
  },
};

async function showStatus() {
  const overview = /** @type {import('./node-row.js').Overview} */ (await read('status'));
  mayChange = overview.mayChange;
  advise(overview.advice);
  document.title = `${overview.advice === null ? '' : '! '}${overview.cluster} · Orrery`;
  say(byId('cluster'), overview.cluster);
  say(byId('node'), describeNode(overview));
  say(byId('members'), describeMembers(overview));
  showRows(byId('nodes'), nodesOf(overview), ({ node }) => node, nodeRow);
  const { remoteWorkers = { count: 0, slots: 0, listed: [] } } = overview;
  byId('remote-workers-section').hidden = remoteWorkers.count === 0;
  say(byId('remote-workers-total'), describeRemoteWorkers(remoteWorkers));
  showRows(byId('remote-workers'), remoteWorkers.listed, ({ worker }) => worker, remoteWorkerRow);
}

/** @param {string | null} text what is wrong, and what to do */
function advise(text) {
  const advice = byId('advice');
  advice.hidden = text === null;
  say(advice, text ?? '');
}

/** @param {TaskRow} row */
const idOf = ({ executionId }) => executionId;

/**
 * Shows the latest failure of each task with a count, so that a task that always fails does not hide the failures of
 * other tasks.
 */
async function showFailed() {
  /** @type {{ tasks: readonly TaskRow[] }} */
  const { tasks } = await read('tasks', { state: 'failed', limit: '100' });
  const newest = tasks.filter(({ task }, place) => tasks.findIndex((other) => other.task === task) === place);
  const counted = newest.map((row) => ({ ...row, times: tasks.filter(({ task }) => task === row.task).length }));
  knownFailures = new Set(tasks.map(idOf));
  showRows(byId('failed'), counted.slice(0, 10), idOf, executionRow(actions, true));
  byId('failed-none').hidden = tasks.length > 0;
}

async function showWorkflows() {
  /** @type {{ workflows: readonly TaskRow[] }} */
  const { workflows } = await read('workflows', { limit: '5' });
  showRows(byId('workflows'), workflows, idOf, executionRow(actions, false));
  byId('workflows-section').hidden = workflows.length === 0;
  if (workflows.some(({ state }) => state === 'RUNNING')) dueSearches.add(showWorkflows);
}

/** The current filter and page of the task list. */
function filterQuery() {
  const form = new FormData(/** @type {HTMLFormElement} */ (byId('filter')));
  return { task: String(form.get('task')), state: String(form.get('state')), before: place.before, limit: '15' };
}

async function showTasks() {
  // A partly typed name may be invalid.
  if (!(/** @type {HTMLFormElement} */ (byId('filter')).checkValidity())) return;
  const query = filterQuery();
  const { before } = query;
  const { tasks, next } = await read('tasks', query);
  // The user changed the filter or the page during the request.
  if (JSON.stringify(query) !== JSON.stringify(filterQuery())) return;
  place.next = next ?? '';
  showRows(byId('tasks'), tasks, idOf, executionRow(actions, false));
  byId('tasks-none').hidden = tasks.length > 0;
  const failed = before === '' ? tasks.find((/** @type {TaskRow} */ { state }) => state === 'FAILED') : undefined;
  if (failed !== undefined && !knownFailures.has(failed.executionId)) dueSearches.add(showFailed);
  byId('older').hidden = next === null;
  byId('newest').hidden = before === '';
}

async function showSchedules() {
  const { schedules, next } = await read('schedules', { limit: String(schedulesShown) });
  showRows(byId('schedules'), schedules, ({ task }) => task, scheduleRow(actions));
  byId('schedules-none').hidden = schedules.length > 0;
  byId('more-schedules').hidden = next === null || schedulesShown >= 200;
}

let isAsking = false;
let askedMs = 0;
let tookMs = 0;
let changedMs = 0;
let isRefreshDue = false;

/**
 * Requests a refresh after a change. The node caches responses for `SHARED_MS`, so the first refresh may still return
 * old data. The dashboard keeps refreshing until the cached responses have expired.
 */
function refreshSoon() {
  changedMs = performance.now();
  isRefreshDue = true;
}

/** Fetches all sections, one request at a time. */
async function refresh() {
  if (isAsking) return;
  isAsking = true;
  askedMs = performance.now();
  isRefreshDue &&= askedMs < changedMs + SHARED_MS;
  try {
    await showStatus();
    await showTasks();
    for (const search of [showFailed, showWorkflows]) {
      if (dueSearches.delete(search) || refreshes % SEARCH_EVERY === 0) await search();
    }
    await showSchedules();
    for (const time of document.querySelectorAll('time')) say(time, fromNow(Date.parse(time.dateTime)));
    refreshes += 1;
    document.body.classList.remove('old');
  } catch (error) {
    const { name, message } = /** @type {Error} */ (error);
    document.body.classList.add('old');
    const isSilent = name === 'TypeError' || name === 'TimeoutError';
    advise(
      isSilent ? 'This node is not responding. Check that it is running. The data below may be out of date.' : message,
    );
  } finally {
    isAsking = false;
    tookMs = performance.now() - askedMs;
  }
}

/** @param {string} before */
function turnTo(before) {
  place.before = before;
  byId('tasks').replaceChildren();
  showTasks().catch(() => undefined);
}

byId('older').addEventListener('click', () => turnTo(place.next));
byId('newest').addEventListener('click', () => turnTo(''));
byId('filter').addEventListener('input', () => turnTo(''));
byId('filter').addEventListener('submit', (event) => event.preventDefault());
byId('more-schedules').addEventListener('click', () => {
  schedulesShown = 200;
  void refresh();
});

/** @param {() => Promise<void>} search */
function searchSoon(search) {
  setTimeout(() => dueSearches.add(search), SHARED_MS);
}

const isLive = followChanges(({ type, task = '', execution }) => {
  if (type === 'heartbeat') return;
  if (type === 'ready' || execution?.state === 'FAILED') searchSoon(showFailed);
  // A task id contains `+` only if the task is a workflow step. The `+` joins the workflow id and the step id.
  if (type === 'ready' || task.includes('+')) searchSoon(showWorkflows);
  refreshSoon();
});

setInterval(() => {
  say(byId('live'), isLive() ? '· live' : '');
  // If the node responds slowly, poll it less often.
  const soonMs = Math.min(EVERY_MS, SHARED_MS + 5 * tookMs);
  const waitMs = isRefreshDue ? soonMs : isLive() ? LIVE_EVERY_MS : EVERY_MS;
  // Do not poll while the tab is hidden.
  if (!document.hidden && performance.now() - askedMs >= waitMs) void refresh();
}, 200);
void refresh();
