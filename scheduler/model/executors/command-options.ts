import { t, type InferFields } from '../../../runtime/schema/schema.js';

export const COMMAND_LIMITS = Object.freeze({
  variables: 100,
  nameLength: 128,
  /** The names and values of `env` together. Even as UTF-8, this fits Linux's limit for one variable. */
  envLength: 32_768,
  pathLength: 1_024,
  stdinLength: 65_536,
});

/** A name that every shell passes on. */
export const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/** The options of the process that runs a script. */
export const processFields = {
  /** Overrides the worker's variables of the same name. The values may be secrets, so never log them. */
  env: t.optional(t.record(t.string)),
  /** Absolute, relative to the worker's directory for commands, or starting with `~`. */
  cwd: t.optional(t.string),
  stdin: t.optional(t.string),
};

export const commandFields = {
  ...processFields,
  /** The program that runs the command, with any arguments that precede `-c`. Default: `/bin/sh`. */
  shell: t.optional(t.string),
};
export type CommandOptions = InferFields<typeof commandFields>;
