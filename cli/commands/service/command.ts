import { Option, type Command } from 'commander';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { addNodeOptions } from '../../client/flags.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Select the node with --config or --url. A task's HTTP request reaches an instance through service://NAME/path.

Examples:
  orrery service register billing b1 http://127.0.0.1:8080 --check /health --keep
  orrery service list billing --watch
  orrery service choose billing --hash-key customer-7

Exit codes: 0 success, 1 the request was rejected or timed out or no instance is healthy, 2 usage error.`;

export function register(program: Command): void {
  const services = program
    .command('service')
    .description('Manages the service registry of a running cluster.')
    .addHelpText('after', EXAMPLES);
  const ofInstance = (verb: string): Command =>
    addNodeOptions(services.command(verb))
      .argument('<service>', 'name of the service')
      .argument('<instance>', 'name of this instance');
  ofInstance('register')
    .summary('register or renew an instance')
    .description('Registers an instance until its TTL expires. Registering it again renews the TTL.')
    .argument('<origin>', "the instance's address, such as http://127.0.0.1:8080")
    .option('--ttl <duration>', 'time to live (default: 30s)', durationMs)
    .option('--keep', 'keep renewing until this command is stopped, then deregister')
    .option('--load <n>', "the instance's number of requests in flight", wholeNumber(0, 1_000_000), 0)
    .option('--check <path>', 'health check: a GET of this path must return 2xx')
    .option('--check-every <duration>', 'interval between health checks (default: 5s)', durationMs)
    .option('--check-timeout <duration>', 'health check timeout (default: 2s)', durationMs)
    .option('--check-failures <n>', 'consecutive failed checks that mark it unhealthy (default: 2)', wholeNumber(1, 10))
    .action(lazyAction(async () => (await import('./register-instance.js')).registerInstance));
  ofInstance('deregister')
    .summary('remove an instance')
    .description('Removes an instance immediately. It reappears if a process is still renewing it.')
    .action(lazyAction(async () => (await import('./register-instance.js')).deregisterInstance));
  addNodeOptions(services.command('list'))
    .summary('list or watch instances')
    .description('Lists instances with their health.')
    .argument('[service]', "list only this service's instances")
    .option('--watch', 'print the list again after each change (with --json, one JSON object per line)')
    .action(lazyAction(async () => (await import('./find-instances.js')).listInstances));
  addNodeOptions(services.command('choose'))
    .summary('print the address of a healthy instance')
    .description('Chooses a healthy instance, round-robin by default.')
    .argument('<service>', 'name of the service')
    .addOption(
      new Option('--balance <how>', 'load-balancing strategy').choices(['round-robin', 'least-loaded', 'hash']),
    )
    .option('--hash-key <key>', 'always map this key to the same instance')
    .action(lazyAction(async () => (await import('./find-instances.js')).chooseInstance));
}
