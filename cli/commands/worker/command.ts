import { InvalidArgumentError, Option, type Command } from 'commander';
import { SESSION_LIMITS } from '../../../scheduler/remote-client/index.js';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery worker --url https://10.0.0.1:7200,https://10.0.0.2:7200 --token-file token --shell
  orrery worker --interpreter python=python3 --label gpu --queue video --slots 2
  orrery worker --allow-http https://api.example.org

The worker runs only the kinds of task that its options enable. The token needs the role "worker".
--lease replaces the "lease" of its tasks. A longer lease outlasts a reboot of the node, but delays retries if the worker dies.
SIGTERM and SIGINT shut down gracefully: the worker stops taking work, waits for running attempts, and aborts the rest.

Exit codes: 0 graceful shutdown, 1 no member responded at startup, 2 invalid options or a refused token.`;

const collect = (value: string, earlier: readonly string[] = []): readonly string[] => [...earlier, value];

function leaseMs(text: string): number {
  const { leaseMsMin, leaseMsMax } = SESSION_LIMITS;
  const ms = durationMs(text);
  if (ms >= leaseMsMin && ms <= leaseMsMax) return ms;
  throw new InvalidArgumentError(`Expected a duration from ${leaseMsMin / 1000}s to ${leaseMsMax / 60_000}m.`);
}

export function register(program: Command): void {
  program
    .command('worker')
    .description('Runs shell, script and HTTP tasks for a cluster. The worker holds no data and opens no port.')
    .addOption(
      new Option('--url <addresses>', 'HTTP addresses of members or a load balancer, separated by commas')
        .env('ORRERY_URL')
        .makeOptionMandatory(),
    )
    .option('--token-file <file>', 'file with the token (default: the token in ORRERY_TOKEN)')
    .addOption(new Option('--ca <file>', 'CA certificate for verifying the members').env('ORRERY_CA'))
    .option('--allow-plaintext', 'allow an http:// --url for a host other than this machine')
    .option('--shell', 'run shell commands, with your permissions')
    .option('--interpreter <name=program>', 'run scripts with this program, with your permissions; repeatable', collect)
    .option('--allow-http <origin>', 'send HTTP requests to this origin, or to any with "*"; repeatable', collect)
    .option('--directory <folder>', 'where commands and scripts start (default: the current folder)')
    .option('--inherit <variable>', 'pass this environment variable to commands and scripts; repeatable', collect)
    .option('--name <name>', "the start of the worker's id (default: the host name and the process id)")
    .option('--slots <count>', 'how many attempts run concurrently', wholeNumber(1, 1_024), 8)
    .option('--label <label>', 'a label that routes can require, as NAME or NAME=VALUE; repeatable', collect)
    .option('--queue <queue>', 'take work from this queue instead of "default"; repeatable', collect)
    .option('--lease <duration>', 'how long attempts continue while no member responds (default: 15s)', leaseMs)
    .option('--drain-seconds <count>', 'how long running attempts may take after SIGTERM', wholeNumber(0, 86_400), 5)
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-worker.js')).runWorkerCommand));
}
