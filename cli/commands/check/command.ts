import { Option, type Command } from 'commander';
import { SESSION_GUARANTEES } from '../../../sim/checkers/guarantees/index.js';
import { MODELS } from '../../../sim/checkers/linearizability/index.js';
import { CONSISTENCIES, KEY_ORDERS } from '../../../sim/checkers/transactions/index.js';
import type { CheckFlags } from './flags.js';
import { wholeNumber } from '../../../terminal/option-values.js';
import { acceptOption } from '../../runs/accept-flag.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';

const GUARANTEES = ['linearizable', 'sequential', 'sessions', ...SESSION_GUARANTEES];

const models = Object.entries(MODELS)
  .map(([name, { summary }]) => `  ${name.padEnd(15)} ${summary}`)
  .join('\n');

const HELP = `
Models:
${models}
  list-append     transactions that append to lists and read them: txn([["append", "x", 1], ["r", "y", nil]])
  rw-register     transactions that write and read registers: txn([["w", "x", 1], ["r", "y", nil]])
  ./my-model.ts   a custom model: export const mine: Model<State> = { name, initial, step, stateKey, … }
If operations have keys, each key is checked separately.

History formats (detected from the content):
  JSON lines      {"process":0,"type":"invoke","f":"write","key":"x","value":3}, then "ok", "fail" (did not
                  happen) or "info" (outcome unknown); an operation that never completes may or may not have happened
  JSON            the same objects in one array, as written by JSON.stringify and elle-cli
  Jepsen EDN      {:process 0, :type :invoke, :f :write, :value 3}, and Porcupine's key-value logs
  Jepsen logs     jepsen.log, history.txt: INFO  jepsen.util - 0 :invoke :write 3

Examples:
  orrery check history.jsonl --model cas-register
  orrery check store/*/history.edn --model cas-register --independent --initial 0
  orrery check store/latest/history.edn --model set          find lost, stale and duplicated elements
  orrery check history.edn --model kv --picture why.html     write an HTML report of the violation
  orrery check run.jsonl --model ./my-model.ts --budget 600
  orrery check replica.jsonl --model kv --guarantee sessions
  orrery check history.edn --model list-append --consistency snapshot-isolation

Exit codes: 0 all histories are legal, 1 one is illegal, 2 bad input, 4 one is empty, or was undecided within its budget.`;

export function register(program: Command): void {
  program
    .command('check')
    .description(
      'Checks whether histories are linearizable: each operation must appear to take effect at a single moment between ' +
        'its call and its return, in an order for which the model gives the recorded results.',
    )
    .argument('<file...>', 'history files')
    .option('-m, --model <model>', 'a built-in model, or a file that exports one (FILE or FILE#EXPORT)')
    .option('--initial <json>', 'the initial state, as JSON or EDN, such as 0 or {"x":0,"y":0}')
    .addOption(
      new Option('--algorithm <name>', 'search algorithm: Wing-Gong-Lowe, or just-in-time linearization')
        .choices(['wgl', 'jit'])
        .default('wgl'),
    )
    .addOption(
      new Option('--guarantee <name>', 'the guarantee to check; "sessions" checks all of the last four')
        .choices(GUARANTEES)
        .default('linearizable'),
    )
    .addOption(
      new Option(
        '--consistency <model>',
        'isolation level for list-append and rw-register (default: strict-serializable)',
      ).choices(CONSISTENCIES),
    )
    .addOption(
      new Option('--key-order <order>', 'ordering to assume for each key of rw-register (default: unknown)').choices(
        KEY_ORDERS,
      ),
    )
    .option('--budget <seconds>', 'time limit per history', wholeNumber(1, 86_400), 60)
    .addOption(
      new Option(
        '--nil <meaning>',
        'what a successful read of nil means (default: unknown for EDN, value for logs and JSON lines)',
      ).choices(['value', 'unknown']),
    )
    .option('--independent', 'treat values as [key value] pairs, as written by jepsen.independent')
    .addOption(acceptOption('allow the history in this file to be empty'))
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .option('--picture <file>', 'write an HTML report that explains each illegal history')
    .addHelpText('after', HELP)
    .action(async (files: readonly string[], flags: CheckFlags) => {
      const { runCheck } = await import('./run-check.js');
      process.exitCode = await failOnProcessExit('check', () => runCheck(files, flags));
    });
}
