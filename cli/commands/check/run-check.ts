import type { CheckFlags } from './flags.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { openOutputs, type OutputFiles } from '../../files/output-files.js';
import { acceptFlags } from '../../runs/accept-flag.js';
import { checkDocument } from './check-document.js';
import type { CheckedHistory } from './checked-history.js';
import { historyWarning } from './history-warning.js';
import { checkHistory } from './check-history.js';
import { openHistory, type OpenedHistory } from './open-history.js';
import { printChecked } from './print-check.js';

/** Runs `orrery check` and returns the exit code. All files are read before any is checked. */
export async function runCheck(files: readonly string[], flags: CheckFlags): Promise<number> {
  const { output, files: written } = openOutputs({ '--json': flags.json, '--picture': flags.picture });
  const opened: OpenedHistory[] = [];
  for (const file of files) opened.push(await openHistory(file, flags));
  const checked = opened.map((one, index) => checkHistory(one, flags, `${one.file} (${index + 1} of ${files.length})`));
  printChecked(output, checked);
  const empty: string[] = [];
  for (const { file, toCheck, transactions } of opened) {
    const history = (toCheck ?? transactions)?.history;
    if (history?.operations.length === 0 && flags.accept?.includes(file) !== true) empty.push(file);
    const warning = history === undefined ? undefined : historyWarning(history);
    if (warning !== undefined) output.note(`warning: ${file}: ${warning}`);
  }
  for (const file of empty)
    output.note(
      `${file}: the history has no operations, so nothing was checked. If this is intended, pass ${acceptFlags([file])}`,
    );
  if (flags.picture !== undefined) await writePicture(written, flags.picture, checked, output.note);
  written.write(flags.json, () => `${JSON.stringify(checkDocument(checked), null, 1)}\n`);
  return written.exitCode(exitCodeFor(checked, empty.length > 0));
}

async function writePicture(
  files: OutputFiles,
  file: string,
  checked: readonly CheckedHistory[],
  note: (line: string) => void,
): Promise<void> {
  const anomalous = checked.flatMap(({ file: title, transactions }) =>
    transactions === undefined || transactions.anomalies.length === 0 ? [] : [{ title, result: transactions }],
  );
  const illegal = checked.filter(({ result }) => result.counterexample !== undefined);
  if (anomalous.length > 0) {
    const { transactionsPage } = await import('../../../web/transactions/page.js');
    if (illegal.length > 0)
      note(`${file} shows only the transaction histories. Check the other histories in a separate command.`);
    if (files.write(file, transactionsPage(anomalous))) note(`wrote ${file}; open it in a browser`);
    return;
  }
  if (illegal.length === 0) return note(`${file} was not written, because there is no counterexample to show`);
  const { counterexamplePage } = await import('../../../web/counterexample/page.js');
  const page = counterexamplePage(
    illegal.flatMap(({ file: title, model, result: { counterexample } }) =>
      counterexample === undefined ? [] : [{ title, model, counterexample }],
    ),
  );
  if (files.write(file, page)) note(`wrote ${file}; open it in a browser`);
}

function exitCodeFor(checked: readonly CheckedHistory[], hasEmpty: boolean): number {
  if (checked.some(({ result }) => result.verdict === 'illegal')) return EXIT.propertyFailed;
  return hasEmpty || checked.some(({ result }) => result.verdict === 'unknown') ? EXIT.undecided : EXIT.fine;
}
