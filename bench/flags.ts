import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { wholeNumber } from '../terminal/option-values.js';

interface Flag<Value> {
  readonly help: string;
  readonly byDefault: Value;
  /** Absent if the flag takes no value. */
  parse?(text: string, before: Value): Value;
}

function choose<Choice extends string>(choices: readonly Choice[], text: string): Choice {
  const found = choices.find((choice) => choice === text);
  if (found === undefined) throw new InvalidArgumentError(`Expected one of ${choices.join(', ')}.`);
  return found;
}

/** The kinds of flags. The values of `numbers` and `someOf` are separated by commas. */
export const flag = {
  on: (help: string): Flag<boolean> => ({ help, byDefault: false }),
  text: (help: string): Flag<string | undefined> => ({ help, byDefault: undefined, parse: (text) => text }),
  repeated: (help: string): Flag<readonly string[] | undefined> => ({
    help: `${help}; may be repeated`,
    byDefault: undefined,
    parse: (text, before = []) => [...before, text],
  }),
  number: (help: string, byDefault: number, least: number, most: number): Flag<number> => ({
    help,
    byDefault,
    parse: wholeNumber(least, most),
  }),
  numbers: (help: string, byDefault: readonly number[], least: number, most: number): Flag<readonly number[]> => ({
    help,
    byDefault,
    parse: (text) => text.split(',').map(wholeNumber(least, most)),
  }),
  oneOf: <Choice extends string>(help: string, choices: readonly [Choice, ...Choice[]]): Flag<Choice> => ({
    help: `${help}: ${choices.join(', ')}`,
    byDefault: choices[0],
    parse: (text) => choose(choices, text),
  }),
  someOf: <Choice extends string>(help: string, choices: readonly Choice[]): Flag<readonly Choice[]> => ({
    help,
    byDefault: choices,
    parse: (text) => text.split(',').map((one) => choose(choices, one)),
  }),
};

/**
 * Parses the command line, or prints the help and exits. The flag `inFlight` is written `--in-flight`.
 * @param sections The allowed arguments. A command line without arguments selects all of them.
 */
export function parseFlags<Values extends object>(
  description: string,
  flags: { readonly [Name in keyof Values]: Flag<Values[Name]> },
  sections?: readonly string[],
): Values & { readonly sections: readonly string[] } {
  const command = new Command().description(description).showHelpAfterError();
  if (sections !== undefined) command.addArgument(new Argument('[section...]', 'default: all').choices(sections));
  for (const [name, { help, byDefault, parse }] of Object.entries<Flag<unknown>>(flags)) {
    const written = `--${name.replace(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`)}`;
    const option = parse ? new Option(`${written} <value>`, help).argParser(parse) : new Option(written, help);
    command.addOption(option.default(byDefault));
  }
  const { args } = command.parse();
  return { ...command.opts<Values>(), sections: args.length > 0 ? args : (sections ?? []) };
}
