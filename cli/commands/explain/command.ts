import { Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { EXPLAIN_BUDGET_S, EXPLAIN_BUDGET_STEPS } from './flags.js';
import { seedNumber } from '../../runs/seed-option.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery explain orrery-out/raft-417.json                explain an artifact from a hunt
  orrery explain raft --seed 417                         explain the same run by its seed
  orrery explain orrery-out/raft-417-small.json          explain an already minimised run (faster)
  orrery explain orrery-out/raft-417.json --json - | jq .story

The run is minimised first and saved in orrery-out/explained/, for use with \`orrery replay FILE --until STEP\`.
Each event is shown with its step in that run. The "fail rate" bar shows how many other seeds also fail when they
continue from that event.

Exit codes: 0 the failure was explained, 2 usage error or the run does not fail, 3 the run is not deterministic.`;

export function register(program: Command): void {
  program
    .command('explain')
    .description('Shows the faults, messages and observations that led to a violation, step by step.')
    .argument('<what>', 'an artifact (.json), a built-in scenario, or a file that exports a scenario')
    .option('-s, --seed <N>', 'the seed to run (required with a scenario)', seedNumber)
    .option('--property <name>', 'the property to explain (default: the first that failed)')
    .option(
      '--budget-s <s>',
      'time limit in seconds; the failing run itself may take 10 s more',
      wholeNumber(1, 86_400),
      EXPLAIN_BUDGET_S,
    )
    .option(
      '--budget-steps <n>',
      'step limit for minimising and for trying other seeds',
      wholeNumber(1, 1e12),
      EXPLAIN_BUDGET_STEPS,
    )
    .option('--brief', 'print one row per event (default if the full output would not fit the terminal)')
    .addOption(new Option('--full', 'always show what each step read, changed and sent').conflicts('brief'))
    .option('-o, --out <file>', 'where to save the minimised run (default: in orrery-out/explained/)')
    .option('--json <file>', 'write the full explanation as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-explain.js')).runExplain));
}
