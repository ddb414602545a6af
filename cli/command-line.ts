import { Command, CommanderError } from 'commander';
import { describeConfusables } from '../service/parsing/characters.js';
import { EXIT } from '../terminal/exit-code.js';
import { createColours, printable, printError } from '../terminal/terminal-text.js';
import { BUNDLED_COMMANDS, type CommandModule } from './bundled-commands.js';
import { isUserError, userErrorMessage } from './user-error.js';

/**
 * The summary of each command, under its heading in `orrery --help`. The command NAME is defined by the function
 * `register` in `commands/NAME/command.ts`.
 */
const COMMAND_GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Manage tasks:': {
    task: 'submit, list, show, retry, cancel and pause tasks',
    schedule: 'list, preview, pause, resume, remove and run schedules',
    workflow: 'list, show and retry workflow runs',
    rollout: 'show how each task version performs, and roll one back',
    service: 'register, list, watch and choose service instances',
    quota: 'set, list and remove namespace quotas',
    import: 'convert a crontab to a task file',
  },
  'Operate a cluster:': {
    node: 'run a scheduler node',
    worker: 'run shell, script and HTTP tasks for a cluster, without holding its data',
    status: "show a node's role, its peers and any problems",
    member: 'list, add, remove and replace cluster members',
    certificates: 'generate TLS certificates for a cluster',
    token: 'create, list and revoke API tokens',
    backup: 'back up a running cluster to a file',
    restore: 'create a new cluster from a backup',
  },
  'Test your tasks in the simulator:': {
    simulate: 'test your schedules, workflows and sagas on a simulated cluster with faults',
    compare: 'compare how your tasks behave under each coordinator when faults occur',
  },
  'Find and debug bugs in the simulator:': {
    hunt: 'run many seeds of a scenario to find one that fails',
    replay: 'reproduce a run from an artifact or a seed',
    explain: 'show the events that led to a failure',
    minimise: 'shrink a failing run to a minimal one',
    ui: 'debug a run in the browser: step forwards and backwards, and edit its faults',
    regressions: 'rerun saved failures and check that they stay fixed',
    verify: 'check that a scenario is deterministic',
    mutants: 'inject known bugs and check that the properties catch them',
  },
  'Test real systems:': {
    chaos: 'inject faults into a local cluster and check its properties',
    load: 'measure latency and leader failover time on a local cluster',
    recording: 'replay and check recordings of real nodes, or turn them into a scenario',
    check: 'check recorded histories for linearizability or transaction isolation',
  },
};

const HELP = `
Getting started:
  orrery node --shell                    start a single-node cluster in this folder
  orrery task submit tasks.yaml          submit tasks to that cluster
  orrery hunt raft                       search for a seed that breaks Raft (there should be none)
  orrery hunt ./my-scenario.ts           search for a seed that breaks your scenario
  orrery replay orrery-out/mine-17.json  reproduce the failure that the hunt found
  orrery COMMAND --help                  show a command's options and examples`;

/** Builds the program. Only the command being run is loaded, which keeps startup fast. The others get a summary. */
async function programFor(args: readonly string[]): Promise<Command> {
  const program = new Command('orrery')
    .description(
      'Actors, consensus and a task scheduler that run the same code in production and in a deterministic simulator.',
    )
    .configureOutput({ writeErr: (text) => void process.stderr.write(printable(text)) })
    .showHelpAfterError('(run "orrery --help" for a list of commands)')
    .showSuggestionAfterError()
    .exitOverride()
    .addHelpText('after', HELP);
  if (args.includes('--version') || args.includes('-V')) {
    program.version((await import('../sim/artifact/made-by.js')).packageVersion());
  } else {
    program.option('-V, --version', 'print the version');
  }
  const names = Object.values(COMMAND_GROUPS).flatMap((group) => Object.keys(group));
  const called = args.find((arg) => names.includes(arg));
  for (const [heading, group] of Object.entries(COMMAND_GROUPS)) {
    for (const [name, summary] of Object.entries(group)) {
      if (name === called) (await loadCommand(name)).register(program);
      else program.command(name);
      program.commands.at(-1)!.summary(summary).helpGroup(heading);
    }
  }
  program.commandsGroup('Other:').helpCommand('help [command]', "show a command's options and examples");
  addUsageHints(program, 'orrery');
  return program;
}

function loadCommand(name: string): Promise<CommandModule> {
  // Vitest would turn a relative template into a search for `.js` files, which the sources lack.
  return BUNDLED_COMMANDS.get(name)?.() ?? import(new URL(`commands/${name}/command.js`, import.meta.url).href);
}

/** Makes a usage error point to the help of the command or subcommand that was misused. */
function addUsageHints(parent: Command, path: string): void {
  for (const command of parent.commands) {
    const called = `${path} ${command.name()}`;
    command.exitOverride().showHelpAfterError(`(run "${called} --help" for usage)`);
    addUsageHints(command, called);
  }
}

/** Prints an error and returns its exit code. Only internal errors are printed with a stack trace. */
function exitCodeFor(error: unknown): number {
  // Commander has already printed its message or the requested help.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.fine : EXIT.wrongUse;
  const colours = createColours(process.stderr.isTTY === true && process.env['NO_COLOR'] === undefined);
  if (isUserError(error)) {
    printError(`${colours.red('error:')} ${userErrorMessage(error)}`);
    return EXIT.wrongUse;
  }
  printError(
    `${colours.red('internal error:')} ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
  );
  return EXIT.internal;
}

/**
 * Runs a command and stores its exit code in `process.exitCode`.
 * @param args The arguments after `orrery`.
 */
export async function runCommandLine(args: readonly string[]): Promise<void> {
  try {
    const program = await programFor(args);
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    process.exitCode = exitCodeFor(error);
    if (process.exitCode !== EXIT.wrongUse) return;
    for (const hint of describeConfusables(args.join(' '))) printError(`note: the command line contains ${hint}`);
  }
}
