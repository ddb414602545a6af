import { Option, type Command } from 'commander';
import { ROLES } from '../../../service/client/roles.js';
import { wholeNumber } from '../../../terminal/option-values.js';
import type { CreateFlags, TokenFlags } from './run-token.js';
import { addRemoteNodeOptions, namespaceValue } from '../../client/flags.js';

const EXAMPLES = `
Roles for people and tools (each includes the permissions of those above it):
  monitor    read metrics and status
  reader     read tasks, schedules and workflows, including their definitions and output
  operator   submit, cancel, pause, run and retry; roll back versions; register services
  admin      manage members, backups and quotas

Roles for applications (operator and admin include them):
  producer          submit runs and follow them
  worker            receive its own assignments and report their results
  worker+producer   both, for handlers that submit runs

Examples:
  orrery token create deploy --role operator > deploy.token
  orrery token create ann --role reader --days 90 --config n1.yaml
  orrery token create web --role producer --namespace shop --cluster
  orrery token list
  orrery token revoke ann

With --cluster or --url, these commands go to a running member, and a change applies on all members.
Otherwise they edit the file named by "http.tokens" in the configuration, which only that node reads.

Exit codes: 0 success, 1 the cluster refused the change, 2 usage error.`;

export function register(program: Command): void {
  const token = program
    .command('token')
    .description("Manages the tokens that give access to a node's dashboard and API.")
    .addHelpText('after', EXAMPLES);
  const verb = (usage: string, description: string): Command =>
    addRemoteNodeOptions(token.command(usage))
      .description(description)
      .option('-c, --config <file>', 'node configuration file (default: ./orrery.yaml)')
      .addOption(
        new Option('--file <file>', 'the token file, instead of --config').conflicts(['config', 'cluster', 'url']),
      )
      .option('--cluster', 'use the running cluster instead of a file, so that a change applies on all members')
      .option('--json', 'print the result as JSON');
  verb('create <name>', 'Creates a token and prints it once. Only its hash is stored.')
    .addOption(new Option('--role <role>', "the token's role").choices(ROLES).makeOptionMandatory())
    .option('--namespace <name>', 'restrict the token to this namespace', namespaceValue)
    .option('--days <n>', 'expire after this many days (default: never)', wholeNumber(1, 36_500))
    .action(async (name: string, flags: CreateFlags) => (await import('./run-token.js')).createToken(name, flags));
  verb('list', 'Lists token names and roles.').action(async (flags: TokenFlags) =>
    (await import('./run-token.js')).listTokens(flags),
  );
  verb('revoke <name>', 'Revokes a token and ends its streams and worker sessions.').action(
    async (name: string, flags: TokenFlags) => (await import('./run-token.js')).revokeToken(name, flags),
  );
}
