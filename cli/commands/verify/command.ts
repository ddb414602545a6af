import { InvalidArgumentError, Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import type { VerifyFlags } from './flags.js';

const EXAMPLES = `
Examples:
  orrery verify raft                              run 20 seeds inline, on 1 and 2 threads, on one thread per node,
                                                  inline again, after 50 other seeds, and 5 of them in isolation
  orrery verify raft lease --seeds 1..100         more scenarios and seeds
  orrery verify ./my-scenario.ts --threads 2      your own scenario
  orrery verify raft --seeds 1..5000 --threads none --others 0 --alone 0 --sim-s 10
                                                  only run each seed twice inline
  orrery verify --matrix --seeds 1..100 --sim-s 10 --fetch --resume matrix.state
                                                  every built-in scenario and placement, on two releases of Node
  orrery verify raft --matrix --nodes node,/opt/node26/bin/node --shard 1/4

Exit codes: 0 every seed always gave the same fingerprint, 2 usage error, 3 a seed gave different fingerprints.`;

export function register(program: Command): void {
  program
    .command('verify')
    .description(
      'Checks that a seed gives the same fingerprint regardless of thread placement and of what ran before it.',
    )
    .argument('[scenario...]', 'built-in scenarios, or files that export one (default with --matrix: all built-in)')
    .option('-s, --seeds <A..B>', 'seeds to run', '1..20')
    .option(
      '--others <N>',
      'number of other seeds to run in the same process before repeating',
      wholeNumber(0, 10_000),
      50,
    )
    .option(
      '--alone <N>',
      'number of seeds to also run in a fresh thread, reloading modules on each node restart',
      wholeNumber(0, 10_000),
      5,
    )
    .addOption(
      new Option('--threads <list>', 'thread counts to try; `node` means one per node, and `none` skips threads')
        .argParser(threadCounts)
        .default([1, 2, 'per-node' as const], '1,2,node'),
    )
    .option('--sim-s <s>', 'simulated seconds per run, of which three quarters have faults', wholeNumber(1, 86_400))
    .option('--matrix', 'also compare across several versions of Node')
    .addOption(
      new Option('--nodes <list>', 'with --matrix: comma-separated Node executables, the current one first').argParser(
        commaList,
      ),
    )
    .option('--fetch', 'with --matrix: install the oldest supported and the newest Node from the npm registry')
    .option('--shard <I/N>', 'with --matrix: run only shard I of N')
    .option('--resume <file>', 'with --matrix: save progress to this file, and resume from it')
    .option('--json <file>', 'write the fingerprints as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(async (scenarios: readonly string[], flags: VerifyFlags) => {
      if (flags.matrix === true) {
        const { runMatrix } = await import('./run-matrix.js');
        process.exitCode = await runMatrix(scenarios, flags);
        return;
      }
      const { runVerify } = await import('./run-verify.js');
      process.exitCode = await failOnProcessExit('comparison', () => runVerify(scenarios, flags));
    });
}

function commaList(text: string): readonly string[] {
  return text.split(',').filter((word) => word !== '');
}

function threadCounts(text: string): readonly (number | 'per-node')[] {
  if (text === 'none') return [];
  return text.split(',').map((word) => {
    if (word === 'node') return 'per-node';
    const count = Number(word);
    if (!Number.isInteger(count) || count < 1 || count > 256) {
      throw new InvalidArgumentError(
        `${JSON.stringify(word)} is not a thread count. Expected a list such as 1,2,node, or none.`,
      );
    }
    return count;
  });
}
