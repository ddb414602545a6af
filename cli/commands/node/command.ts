import { Option, type Command } from 'commander';
import { ownConfig } from '../../client/node-config.js';
import { printError } from '../../../terminal/terminal-text.js';
import { UsageError } from '../../../terminal/usage-error.js';

const EXIT_DELAY_MS = 100;

const EXAMPLES = `
A complete configuration (see examples/cluster/n1.yaml):
  node: n1                        # this node's name in the cluster
  cluster: shop                   # connections from other clusters are rejected
  listen: 127.0.0.1:7101
  peers: { n2: 127.0.0.1:7102, n3: 127.0.0.1:7103 }
  coordinator: raft               # or gossip, lease (also set "stores") or etcd (also set "etcd")
  dataDirectory: data/n1
  executors: { shell: { enabled: true, directory: work } }

Without a file, the node reads the same settings from variables such as ORRERY_NODE and ORRERY_HTTP_LISTEN.

Examples:
  orrery node --shell                                   create orrery.yaml here and run a single-node cluster
  orrery node --config examples/cluster/n1.yaml
  orrery node --check --config n1.yaml                  validate n1.yaml without starting or changing anything
  orrery task list --config examples/cluster/n1.yaml    list the tasks of that node's cluster

SIGHUP reloads the configuration and certificates. The log names any change that needs a restart.
SIGTERM and SIGINT shut down gracefully: the node stops taking work, waits up to drainSeconds (default 5) for running
attempts, aborts the rest, gives up leadership and releases its leases.

Exit codes: 0 graceful shutdown, 1 fatal error, 2 invalid configuration, 75 a "healing" rule requested a restart.`;

interface NodeCommandFlags {
  readonly config?: string;
  readonly shell?: true;
  readonly check?: true;
  readonly findLeaks?: true;
}

export function register(program: Command): void {
  program
    .command('node')
    .description(
      'Runs one node of a scheduler cluster, with its coordinator, planner and workers. Nodes connect over TCP.',
    )
    .option('-c, --config <file>', 'node configuration in YAML or JSON (default: ./orrery.yaml, created if missing)')
    .option('--shell', 'when creating orrery.yaml: allow tasks to run shell commands with your permissions')
    .addOption(
      new Option('--check', 'validate the configuration and the files that it names, and exit').conflicts([
        'shell',
        'findLeaks',
      ]),
    )
    .addHelpText('after', EXAMPLES)
    .option('--find-leaks', 'after shutdown, log the remaining timers and handles and where they were created')
    .action(async (flags: NodeCommandFlags) => {
      const { config: named, shell, findLeaks } = flags;
      if (flags.check) return (await import('./check-config.js')).checkConfig(named);
      const config = named ?? (await configOfFolder(shell === true));
      (await import('./ignored-variables.js')).warnOfIgnoredVariables(config);
      const { runNode, runNodeAndLogLeaks } = await import('../../../service/node/run-node.js');
      const run = findLeaks ? runNodeAndLogLeaks : runNode;
      // A running node disables `process.exit` for task functions, so keep the original.
      const exit = process.exit.bind(process);
      try {
        process.exitCode = await run(config);
      } catch (error) {
        // Exit after the error is printed. Handles opened by a functions module must not keep the process alive.
        setTimeout(() => exit(), EXIT_DELAY_MS).unref();
        throw error;
      }
      // Task functions that ignored their abort signal must not keep the process alive.
      exit();
    });
}

/** Returns the default configuration file, and prints a notice if it had to be created. */
async function configOfFolder(mayRunCommands: boolean): Promise<string> {
  const { file, isNew } = ownConfig(mayRunCommands);
  if (isNew) printError(`created ${file} and started with it. Restart the node to apply changes to that file.`);
  else if (
    mayRunCommands &&
    !(await import('../../../service/config/config.js')).readConfig(file).executors.shell.enabled
  )
    throw new UsageError(
      `--shell only applies when a new configuration is created. Enable executors.shell in ${file} instead.`,
    );
  return file;
}
