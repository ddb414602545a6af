import { parseArgs, type ParseArgsConfig } from 'node:util';

/** Like `parseArgs`, but lists the options and exits if it cannot parse the command line. */
export function parseFlags<Config extends ParseArgsConfig>(config: Config): ReturnType<typeof parseArgs<Config>> {
  try {
    return parseArgs(config);
  } catch (error) {
    const wantsHelp = process.argv.some((argument) => argument === '--help' || argument === '-h');
    if (!wantsHelp) console.error((error as Error).message);
    console.error('Options:');
    for (const [name, { type, default: usual }] of Object.entries(config.options ?? {}))
      console.error(`  --${name}${type === 'string' ? ' VALUE' : ''}${usual ? ` (default: ${String(usual)})` : ''}`);
    return process.exit(wantsHelp ? 0 : 2);
  }
}

/** Parses a flag's comma-separated integers. Throws a RangeError if one is invalid or out of range. */
export function wholeNumbers(name: string, text: string, least: number, most: number): readonly number[] {
  const found = text.split(',').map(Number);
  if (found.every((value) => Number.isInteger(value) && value >= least && value <= most)) return found;
  throw new RangeError(`--${name} must be integers from ${least} to ${most}, got ${JSON.stringify(text)}`);
}
