import { Command, Option } from 'commander';
import { EXIT } from '../../terminal/exit-code.js';
import { durationMs } from '../../terminal/option-values.js';

export interface DemoOptions {
  readonly coordinator: 'raft' | 'etcd';
  readonly compact?: true;
  readonly slow?: true;
  /** The duration of a total etcd outage, in milliseconds. */
  readonly outage?: number;
}

/** Parses the arguments of `npm run demo -- cluster`. Exits the process on invalid arguments or `--help`. */
export function readOptions(args: readonly string[]): DemoOptions {
  const command = new Command('npm run demo -- cluster')
    .description('Starts three nodes as processes, kills the leader under load, and checks the recorded observations.')
    .addOption(
      new Option('--coordinator <name>', 'the coordinator that the nodes use')
        .choices(['raft', 'etcd'])
        .default('raft'),
    )
    .option('--compact', "compact etcd's history continuously")
    .option('--slow', 'delay the traffic of one etcd member')
    .option('--outage <time>', 'stop all etcd members for this long, such as 60s', durationMs)
    .allowExcessArguments(false)
    .showHelpAfterError()
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.fine : EXIT.wrongUse))
    .parse(args, { from: 'user' });
  const { coordinator, ...ofEtcd } = command.opts<DemoOptions>();
  const [name] = Object.keys(ofEtcd);
  if (coordinator !== 'etcd' && name !== undefined) {
    command.error(`error: --${name} needs "--coordinator etcd"`);
  }
  return { coordinator, ...ofEtcd };
}
