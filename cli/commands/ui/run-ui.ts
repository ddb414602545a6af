import { once } from 'node:events';
import { statSync } from 'node:fs';
import { debuggerPage } from '../../../web/debugger/file/debugger-page.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { openOutputs } from '../../files/output-files.js';
import { formatCount, formatNumber, type Output } from '../../../terminal/output.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { UiFlags } from './flags.js';
import { historyData, journalData } from './recorded-data.js';
import { servePage } from './serve-page.js';
import { simulationData, type DebuggerData } from './simulation-data.js';

export async function runUi(what: readonly string[], flags: UiFlags): Promise<number> {
  const { output, files } = openOutputs({ '--html': flags.html });
  const { data, rerun } = await failOnProcessExit('run', () => dataOf(what, flags, output));
  const page = await debuggerPage(data);
  const { timeline, fingerprint, summary } = data.run;
  output.print(
    `${data.title}: ${formatCount(timeline.atUs.length, 'event')}${fingerprint === undefined ? '' : `, fingerprint ${fingerprint}`}`,
  );
  output.print(`  ${summary}`);
  if (flags.html !== undefined) {
    if (files.write(flags.html, page))
      output.note(`${flags.html}: ${formatNumber(Buffer.byteLength(page) / 1000)} kB; open it in a browser`);
    return files.exitCode(EXIT.fine);
  }
  const served = await servePage(page, flags.port ?? 0, rerun);
  await interruptible((signal) => {
    output.print(`open ${output.colours.bold(served.url)} in a browser; press Ctrl-C to stop`);
    return once(signal, 'abort');
  });
  served.close();
  return EXIT.fine;
}

async function dataOf(what: readonly string[], flags: UiFlags, output: Output): Promise<DebuggerData> {
  const { seed, model } = flags;
  if (model === undefined && (flags.initial ?? flags.independent) !== undefined) {
    throw new UsageError('--initial and --independent require --model');
  }
  const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (seed === undefined && model === undefined && what.every(isFolder)) return { data: journalData(what) };
  if (what.length > 1)
    throw new UsageError(`ui ${what.join(' ')}: specify a single run, or only folders with journals`);
  return model === undefined ? simulationData(what[0]!, flags, output) : { data: await historyData(what[0]!, flags) };
}
