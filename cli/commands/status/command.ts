import type { Command } from 'commander';
import { addNodeOptions } from '../../client/flags.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery status --config n1.yaml          show the node's role and its peers
  orrery status --config n1.yaml --json   the same as JSON
  orrery status --url https://10.0.0.1:7200 --ca ca.pem --token-file my.token

Exit codes: 0 the node is serving, 1 it is not serving or the store is full, 2 it cannot be reached.`;

export function register(program: Command): void {
  addNodeOptions(program.command('status'))
    .description("Shows a running node's role, which peers it can reach, and anything that stops it from serving.")
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./show-status.js')).showStatus));
}
