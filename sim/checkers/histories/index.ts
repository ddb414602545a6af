/** Histories of operations, and parsers for history files. */
export { EdnReader } from './edn-reader.js';
export { EdnSet } from './edn-set.js';
export { exactNumber, wholeNumberOf } from './exact-number.js';
export { HistoryError } from './history-error.js';
export { readJepsenEdn } from './jepsen-edn.js';
export { readJepsenLog } from './jepsen-log.js';
export { readJsonArray, readJsonLines } from './json-lines.js';
export { OPERATIONS_MAX, pairEvents, pairOutcomes, ReadingStopped, type PairedEvents } from './pair-events.js';
export { readHistory, recogniseFormat } from './read-history.js';
export {
  isOpen,
  type History,
  type HistoryEvent,
  type HistoryFormat,
  type Operation,
  type ProcessName,
  type ReadOptions,
} from './operation.js';
