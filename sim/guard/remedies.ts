// What an actor's handler should use instead of each source of nondeterminism.
const IN_MACHINE = "in a stateMachine, pass the value in the command's input";

export const CLOCK = `use context.nowMs() or context.wallMs(); ${IN_MACHINE}`;
export const TIMER = 'use context.setTimer()';
export const RANDOM = `use context.random(purpose); ${IN_MACHINE}`;
export const IDENTITY = `use context.uniqueId(); ${IN_MACHINE}`;
export const IO = 'use context.startWork() or context.storage';
export const QUEUE = 'send a message to context.self';

/** The functions of a `stateMachine` have no context. */
export const IN_COMMAND =
  'a command or query must be synchronous and depend only on the state and its input, so pass such values in the input';
