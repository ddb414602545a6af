import type { Command } from 'commander';

/** The file `commands/NAME/command.ts`. */
export interface CommandModule {
  register(program: Command): void;
}

/**
 * The commands that run from a single file, which the build writes. Scripts call these commands often, and
 * loading modules would take most of each call. A command that loads the user's code cannot be listed, because that code would
 * import a second copy of Orrery.
 */
export const BUNDLED_COMMANDS: ReadonlyMap<string | undefined, () => Promise<CommandModule>> = new Map([
  ['status', () => import('./commands/status/command.js')],
  ['task', () => import('./commands/task/command.js')],
  ['workflow', () => import('./commands/workflow/command.js')],
]);
