import { Command, CommanderError } from 'commander';
import { describeConfusables } from '../service/parsing/characters.js';
import { EXIT } from '../terminal/exit-code.js';
import { createColours, printable, printError } from '../terminal/terminal-text.js';
import { isUserError, userErrorMessage } from './user-error.js';

interface CommandSource {
  readonly name: string;
  readonly summary: string;
  /** Loads the command's definition. Only the command being run is loaded, which keeps startup fast. */
  register(program: Command): Promise<void>;
}

/** The commands, keyed by their heading in `orrery --help`. */
const COMMAND_GROUPS: Readonly<Record<string, readonly CommandSource[]>> = {
  'Manage tasks:': [
    {
      name: 'task',
      summary: 'submit, list, show, retry, cancel and pause tasks',
      register: async (program) => (await import('./commands/task/command.js')).registerTaskCommands(program),
    },
    {
      name: 'schedule',
      summary: 'list, preview, pause, resume, remove and run schedules',
      register: async (program) => (await import('./commands/schedule/command.js')).registerScheduleCommands(program),
    },
    {
      name: 'workflow',
      summary: 'list, show and retry workflow runs',
      register: async (program) => (await import('./commands/workflow/command.js')).registerWorkflowCommands(program),
    },
    {
      name: 'rollout',
      summary: 'show how each task version performs, and roll one back',
      register: async (program) => (await import('./commands/rollout/command.js')).registerRolloutCommands(program),
    },
    {
      name: 'service',
      summary: 'register, list, watch and choose service instances',
      register: async (program) => (await import('./commands/service/command.js')).registerServiceCommands(program),
    },
    {
      name: 'quota',
      summary: 'set, list and remove namespace quotas',
      register: async (program) => (await import('./commands/quota/command.js')).registerQuotaCommands(program),
    },
    {
      name: 'import',
      summary: 'convert a crontab to a task file',
      register: async (program) => (await import('./commands/import/command.js')).registerImportCommands(program),
    },
  ],
  'Operate a cluster:': [
    {
      name: 'node',
      summary: 'run a scheduler node',
      register: async (program) => (await import('./commands/node/command.js')).registerNodeCommand(program),
    },
    {
      name: 'worker',
      summary: 'run shell, script and HTTP tasks for a cluster, without holding its data',
      register: async (program) => (await import('./commands/worker/command.js')).registerWorkerCommand(program),
    },
    {
      name: 'status',
      summary: "show a node's role, its peers and any problems",
      register: async (program) => (await import('./commands/status/command.js')).registerStatusCommand(program),
    },
    {
      name: 'member',
      summary: 'list, add, remove and replace cluster members',
      register: async (program) => (await import('./commands/member/command.js')).registerMemberCommands(program),
    },
    {
      name: 'certificates',
      summary: 'generate TLS certificates for a cluster',
      register: async (program) =>
        (await import('./commands/certificates/command.js')).registerCertificatesCommand(program),
    },
    {
      name: 'token',
      summary: 'create, list and revoke API tokens',
      register: async (program) => (await import('./commands/token/command.js')).registerTokenCommands(program),
    },
    {
      name: 'backup',
      summary: 'back up a running cluster to a file',
      register: async (program) => (await import('./commands/backup/command.js')).registerBackupCommand(program),
    },
    {
      name: 'restore',
      summary: 'create a new cluster from a backup',
      register: async (program) => (await import('./commands/restore/command.js')).registerRestoreCommand(program),
    },
  ],
  'Test your tasks in the simulator:': [
    {
      name: 'simulate',
      summary: 'test your schedules, workflows and sagas on a simulated cluster with faults',
      register: async (program) => (await import('./commands/simulate/command.js')).registerSimulateCommand(program),
    },
    {
      name: 'compare',
      summary: 'compare how your tasks behave under each coordinator when faults occur',
      register: async (program) => (await import('./commands/compare/command.js')).registerCompareCommand(program),
    },
  ],
  'Find and debug bugs in the simulator:': [
    {
      name: 'hunt',
      summary: 'run many seeds of a scenario to find one that fails',
      register: async (program) => (await import('./commands/hunt/command.js')).registerHuntCommand(program),
    },
    {
      name: 'replay',
      summary: 'reproduce a run from an artifact or a seed',
      register: async (program) => (await import('./commands/replay/command.js')).registerReplayCommand(program),
    },
    {
      name: 'explain',
      summary: 'show the events that led to a failure',
      register: async (program) => (await import('./commands/explain/command.js')).registerExplainCommand(program),
    },
    {
      name: 'minimise',
      summary: 'shrink a failing run to a minimal one',
      register: async (program) => (await import('./commands/minimise/command.js')).registerMinimiseCommand(program),
    },
    {
      name: 'ui',
      summary: 'debug a run in the browser: step forwards and backwards, and edit its faults',
      register: async (program) => (await import('./commands/ui/command.js')).registerUiCommand(program),
    },
    {
      name: 'regressions',
      summary: 'rerun saved failures and check that they stay fixed',
      register: async (program) =>
        (await import('./commands/regressions/command.js')).registerRegressionsCommand(program),
    },
    {
      name: 'verify',
      summary: 'check that a scenario is deterministic',
      register: async (program) => (await import('./commands/verify/command.js')).registerVerifyCommand(program),
    },
    {
      name: 'mutants',
      summary: 'inject known bugs and check that the properties catch them',
      register: async (program) => (await import('./commands/mutants/command.js')).registerMutantsCommand(program),
    },
  ],
  'Test real systems:': [
    {
      name: 'chaos',
      summary: 'inject faults into a local cluster and check its properties',
      register: async (program) => (await import('./commands/chaos/command.js')).registerChaosCommand(program),
    },
    {
      name: 'load',
      summary: 'measure latency and leader failover time on a local cluster',
      register: async (program) => (await import('./commands/load/command.js')).registerLoadCommand(program),
    },
    {
      name: 'recording',
      summary: 'replay and check recordings of real nodes, or turn them into a scenario',
      register: async (program) => (await import('./commands/recording/command.js')).registerRecordingCommands(program),
    },
    {
      name: 'check',
      summary: 'check recorded histories for linearizability or transaction isolation',
      register: async (program) => (await import('./commands/check/command.js')).registerCheckCommand(program),
    },
  ],
};

const HELP = `
Getting started:
  orrery node --shell                    start a single-node cluster in this folder
  orrery task submit tasks.yaml          submit tasks to that cluster
  orrery hunt raft                       search for a seed that breaks Raft (there should be none)
  orrery hunt ./my-scenario.ts           search for a seed that breaks your scenario
  orrery replay orrery-out/mine-17.json  reproduce the failure that the hunt found
  orrery COMMAND --help                  show a command's options and examples`;

/** Builds the program with the full definition of the command being run, and only a summary of the others. */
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
  const commands = Object.values(COMMAND_GROUPS).flat();
  const called = args.find((arg) => commands.some(({ name }) => name === arg));
  for (const [heading, group] of Object.entries(COMMAND_GROUPS)) {
    for (const { name, summary, register } of group) {
      if (name === called) await register(program);
      else program.command(name);
      program.commands.at(-1)!.summary(summary).helpGroup(heading);
    }
  }
  program.commandsGroup('Other:').helpCommand('help [command]', "show a command's options and examples");
  addUsageHints(program, 'orrery');
  return program;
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
