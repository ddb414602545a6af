import type { Command } from 'commander';
import { BUILT_IN_NAMES, PRODUCT_NAMES } from '../../../props/built-in-scenarios.js';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { SEED_TIMEOUT_S } from '../../../sim/hunt/seed-timeout.js';
import { acceptOption } from '../../runs/accept-flag.js';
import type { HuntFlags } from './flags.js';

const WORKERS_MAX = 512;

const EXAMPLES = `
A scenario is a module such as ./my-scenario.ts (use FILE#EXPORT if it exports several), or one of the built-in ones:
${[...BUILT_IN_NAMES, ...PRODUCT_NAMES].join(', ').replace(/(.{1,110})(?: |$)/g, '  $1\n')}
Examples:
  orrery hunt raft                             run the first 100 seeds
  orrery hunt raft lease --seeds 1..1000       run two scenarios with more seeds, on every core
  orrery hunt ./my-scenario.ts --keep-going    run all seeds, even after one has failed
  orrery hunt raft --json - | jq .runs         print JSON instead of text
  orrery hunt raft --seeds 7..7 --placement threads:2
  orrery hunt raft --explore coverage --seeds 2000
                                               coverage-guided search; see docs/reference/strategies.md for all strategies
  orrery hunt raft --seeds 1..1000000 --time-budget 10m --resume raft.state --collect 5
                                               find five distinct failures; run it again to resume
  orrery hunt raft --seeds 1..10000 --shard 2/8 --json 2.json
                                               run the second of eight shards
  orrery hunt --merge 1.json 2.json 3.json 4.json 5.json 6.json 7.json 8.json --report hunt.html
                                               combine the results of all eight shards
  orrery hunt ./races.js                       run each pair of the operations that the file exports
  orrery hunt --from orrery-out/raft-417.json --keep-going --by-cause
                                               look for other failures that start shortly before this one

For each failed seed, the hunt writes an artifact to the --out folder and prints the command that replays it.

Exit codes: 0 all seeds passed, 1 a property failed, 2 usage error, 3 a run is not deterministic,
4 the hunt was vacuous: a check or a named fault did nothing in any seed, or there was a warning with --fail-on-warnings.
If several apply, the precedence is 3, 1, 4.`;

export function register(program: Command): void {
  program
    .command('hunt')
    .description('Runs many seeds of one or more scenarios in parallel. Each scenario stops at its first failure.')
    .argument('[scenario...]', 'built-in scenarios, or files that export a scenario or the options of simulateServers')
    .option('-s, --seeds <A..B>', 'seeds to run: A..B, or N for 1..N', '1..100')
    .option('--placement <kind>', 'where nodes run: inline, threads (one per node), or threads:K', 'inline')
    .option(
      '-w, --workers <K>',
      'number of seeds to run in parallel (default: one per core)',
      wholeNumber(1, WORKERS_MAX),
    )
    .option('--plan <file>', 'inject the faults from this plan or artifact instead of random ones')
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .option('--report <file>', 'write an HTML report')
    .option('-o, --out <folder>', 'folder for the artifacts of failed seeds', 'orrery-out')
    .option('-k, --keep-going', 'continue after a failure')
    .option(
      '--collect <n>',
      'continue until n distinct failures are found (by property or state)',
      wholeNumber(1, 10_000),
    )
    .addOption(acceptOption('leave out the finding or warning with this name'))
    .option('--fail-on-warnings', 'exit with 4 if the hunt prints a warning')
    .option('--by-cause', 'group failures by handler and required faults (up to 60 extra runs per failure)')
    .option('--from <artifact>', 'start every seed from a point in this failing run, instead of from a scenario')
    .option(
      '--from-ms <ms>',
      'with --from: where to branch (default: just before the failure becomes almost certain)',
      wholeNumber(0, 1e12),
    )
    .option('--time-budget <time>', 'start no new seed after this long, such as 90s, 10m or 2h', durationMs)
    .option('--resume <file>', 'save progress to this file, and resume from it if it exists')
    .option('--shard <I/N>', 'run only shard I of N, to split the seeds or operations across N machines')
    .option(
      '--only <name>',
      'with operations: run only this check, such as "pay + refund", or the checks of one operation',
    )
    .option('--merge <file...>', 'merge the JSON results of all shards instead of hunting')
    .option('--explore <strategy>', 'search strategy: random, swarm, pct, coverage, exhaustive or portfolio', 'swarm')
    .option(
      '--explore-events <n>',
      'with --explore exhaustive: maximum deliveries and crashes per run (default: 12)',
      wholeNumber(1, 1_000),
    )
    .option(
      '--explore-crashes <n>',
      'with --explore exhaustive: maximum crashes per run (default: 0)',
      wholeNumber(0, 100),
    )
    .option('-m, --minimise', 'minimise one failure of each kind, for up to a minute each')
    .option('--verify', 'run every seed twice to check determinism (default: every tenth seed)')
    .option('--no-verify', 'never run a seed twice')
    .option('--no-guard', 'do not check actors for direct use of clocks, timers, randomness, promises and I/O')
    .option(
      '--seed-timeout <s>',
      'treat a seed as hung after this many seconds',
      wholeNumber(1, 86_400),
      SEED_TIMEOUT_S,
    )
    .option('--max-steps <n>', 'fail a seed after this many steps (default: 20 million)', wholeNumber(1, 1e12))
    .option('--seed-memory <MB>', 'fail a seed whose heap exceeds this size', wholeNumber(16, 1_000_000))
    .addHelpText('after', EXAMPLES)
    .action(act);
}

async function act(scenarios: readonly string[], values: HuntFlags, command: Command): Promise<void> {
  const given = command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
  const flags = { ...values, given: given.flatMap(({ long }) => long ?? []) };
  if (flags.merge !== undefined) {
    const { runMerge } = await import('./merge.js');
    process.exitCode = runMerge(scenarios, flags.merge, flags);
    return;
  }
  const { startHunt } = await import('./start-hunt.js');
  process.exitCode = await startHunt(scenarios, flags);
}
