/** @typedef {{ type: string, task?: string, execution?: { state: string } }} Change as the API streams it */

/** Where more changes than these come in a second, it is cheaper for both ends to ask now and then. */
const MAX_PER_SECOND = 300;
const REST_AFTER_FLOOD_MS = 60_000;
const REST_AFTER_ERROR_MS = 3_000;

/**
 * Follows the changes of the cluster while somebody sees the page. `changed` also hears of the loss of the stream, as `ended`.
 *
 * @param {(change: Change) => void} changed
 * @returns {() => boolean} whether changes are heard now
 */
export function followChanges(changed) {
  /** @type {EventSource | undefined} */
  let source;
  let restsUntilMs = 0;
  let heard = 0;
  const rest = (/** @type {number} */ forMs) => {
    source?.close();
    source = undefined;
    restsUntilMs = performance.now() + forMs;
    changed({ type: 'ended' });
  };
  const look = () => {
    heard = 0;
    if (document.hidden) return rest(0);
    if (source !== undefined || performance.now() < restsUntilMs) return;
    source = new EventSource(new URL('/api/v1/changes', location.origin));
    source.onmessage = ({ data }) => (++heard > MAX_PER_SECOND ? rest(REST_AFTER_FLOOD_MS) : changed(JSON.parse(data)));
    source.onerror = () => rest(REST_AFTER_ERROR_MS);
  };
  setInterval(look, 1_000);
  look();
  return () => source?.readyState === EventSource.OPEN;
}
