import { Option } from 'commander';
import { quoted } from '../../terminal/orrery-command.js';

/** The option `--accept`. It takes one name at a time, so that it cannot swallow the command's arguments. */
export function acceptOption(description: string): Option {
  return new Option('--accept <name>', `${description}; repeat it for several`).argParser(
    (name: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), name],
  );
}

export function acceptFlags(names: readonly string[]): string {
  return names.map((name) => `--accept ${quoted(name)}`).join(' ');
}
