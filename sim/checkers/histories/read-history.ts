import { HistoryError } from './history-error.js';
import { readJepsenEdn } from './jepsen-edn.js';
import { isJepsenLogLine, linesOf, readJepsenLog } from './jepsen-log.js';
import { readJsonArray, readJsonLines } from './json-lines.js';
import type { History, HistoryFormat, ReadOptions } from './operation.js';

const READERS: Readonly<Record<HistoryFormat, (text: string, options: ReadOptions) => History>> = {
  'json-lines': readJsonLines,
  'json-array': readJsonArray,
  'jepsen-edn': readJepsenEdn,
  'jepsen-log': readJepsenLog,
};

/** Matches the start of an array of objects, or of an object that spans several lines. */
const JSON_DOCUMENT = /^\s*(?:\[\s*\{\s*"(?:[^"\\]|\\.){0,99}"\s*:|\{\s*\n\s*")/;

/**
 * Parses a history, detecting the format from its content.
 * @throws HistoryError with the file, the line and what was expected.
 */
export function readHistory(text: string, options: ReadOptions): History {
  return READERS[recogniseFormat(text, options.file)](text, options);
}

/**
 * Detects the format of a history.
 * @throws HistoryError if the format is unknown.
 */
export function recogniseFormat(text: string, file: string): HistoryFormat {
  if (JSON_DOCUMENT.test(text)) return 'json-array';
  const first = linesOf(text)
    .map((line) => line.trim())
    .find((line) => line !== '' && !line.startsWith(';'));
  if (first === undefined) throw new HistoryError(file, 0, 'the file is empty; expected a history');
  const looksLikeJson = /^\{\s*("|$)/.test(first);
  if (looksLikeJson) return 'json-lines';
  const looksLikeEdn = /^([[(^]|\{\s*:|#)/.test(first);
  // A log can have many unrelated lines before its first operation. One such as `[main] INFO` starts like EDN.
  const mayBeLogLine = /^\[\w/.test(first);
  if (looksLikeEdn && !mayBeLogLine) return 'jepsen-edn';
  if (linesOf(text).some(isJepsenLogLine)) return 'jepsen-log';
  if (looksLikeEdn) return 'jepsen-edn';
  const formats = 'JSON lines, EDN maps with :process, or log lines such as "INFO jepsen.util - 0 :invoke :read nil"';
  throw new HistoryError(file, 1, `unknown history format; expected ${formats}`);
}
