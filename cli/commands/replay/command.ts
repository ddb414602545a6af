import type { Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { seedNumber } from '../../runs/seed-option.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery replay orrery-out/raft-417.json                  replay an artifact from a hunt
  orrery replay raft --seed 417                           replay the same run by its seed
  orrery replay raft --seed 417 --lines 25                show the last 25 trace lines before the violation
  orrery replay raft --seed 417 --state n2/raft --at n2:1345 --diff
                                                          show how that step changed the actor's state
  orrery replay raft --seed 417 --until n2:1345           stop after this step
  orrery replay raft --seed 417 --break n2:1345           pause in a debugger in this step's handler
  orrery replay ./my-scenario.ts --seed 7 --verify        run twice and find the first step that differs
  orrery replay raft --seed 417 --picture run.svg         draw the run
  orrery replay raft --seed 417 --export etcd-raft run.ndjson
                                                          export a trace for etcd's TLA+ trace specification

For an artifact, the result is "reproduces", "reproduces at another step", "no longer fails" or "diverged".

Exit codes: 0 all properties held, 1 a property failed, 2 usage error, 3 the run is not deterministic,
5 the run diverged from the artifact, so the result is inconclusive.`;

export function register(program: Command): void {
  program
    .command('replay')
    .description('Reproduces one run and shows the events that led to its violation.')
    .argument('<what>', 'an artifact (.json), a built-in scenario, or a file that exports a scenario')
    .option('-s, --seed <N>', 'the seed to run (required with a scenario)', seedNumber)
    .option('--original', 'for a minimised artifact: replay the original run instead')
    .option('--plan <file>', "inject the faults from this plan instead of the seed's own")
    .option('--uncut', 'run to the end of the scenario even if the artifact ends earlier')
    .option('--until <node:step>', 'stop after this step')
    .option('--break <node:step>', "wait for a debugger and pause in this step's code")
    .option('--state <node/actor>', "show this actor's state instead of the run")
    .option('--at <node:step>', 'with --state: the step to inspect (default: the violation, or else the last step)')
    .option('--diff', "with --state: show only what the actor's last turn up to that step changed")
    .option('--verify', 'run twice and find the first step that differs')
    .option('--no-guard', 'do not check actors for direct use of clocks, timers, randomness, promises and I/O')
    .option(
      '--seed-timeout <s>',
      "treat the run as hung after this many seconds (default: the artifact's limit, or 300)",
      wholeNumber(1, 86_400),
    )
    .option(
      '--max-steps <n>',
      "fail the run after this many steps (default: the artifact's limit, or 20 million)",
      wholeNumber(1, 1e12),
    )
    .option(
      '--seed-memory <MB>',
      "fail the run if its heap exceeds this size (default: the artifact's limit)",
      wholeNumber(16, 1_000_000),
    )
    .option(
      '-n, --lines <N>',
      'show all faults and the last N trace lines before the violation, instead of its causes',
      wholeNumber(0, 100_000),
    )
    .option('--console', "show all of the processes' console output, not only its last lines")
    .option('--json <file>', 'write the result and the trace as JSON (- for stdout)')
    .option('--export <format-and-file...>', "export Raft's steps as events: etcd-raft FILE")
    .option('--picture <file>', 'draw a timeline of nodes, messages and faults as an SVG file')
    .option(
      '--from-ms <ms>',
      'start time of the picture; spans of up to 4 s show every message',
      wholeNumber(0, 1_000_000_000),
    )
    .option('--to-ms <ms>', 'end time of the picture', wholeNumber(0, 1_000_000_000))
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-replay.js')).runReplay));
}
