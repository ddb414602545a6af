// Node keeps idle HTTP parsers in one list per thread. A parser that is in use is never garbage collected, and it keeps
// its socket alive. So each process gets a list of its own, and its parsers are closed when it ends.
import { IncomingMessage } from 'node:http';
import { hostModule } from '../host/host-modules.js';
import { needsOwnTimeouts, withOwnTimeout } from '../host/thread-control.js';
import type { Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { StackTraces } from '../stacks/stack-traces.js';
import { Messages } from './messages.js';

/** Node's native parser. Its callbacks have numeric keys. */
export interface Parser {
  [callback: number]: (() => void) | null;
  incoming: IncomingMessage | null;
  onIncoming(message: IncomingMessage, shouldKeepAlive: boolean): number;
  close(): void;
}

const { parsers, HTTPParser } = hostModule<{
  readonly parsers: { readonly ctor: () => Parser };
  readonly HTTPParser: Record<`kOn${'MessageBegin' | 'HeadersComplete' | 'Body' | 'MessageComplete'}`, number>;
}>('_http_common');
const createParser = parsers.ctor;
/** Never reached. V8 would allocate a number for each swap of `Infinity`. */
const IDLE_PARSERS_MAX = 1e9;

export const ON_MESSAGE_BEGIN = HTTPParser.kOnMessageBegin;

export function parserReplacements(process: Process): readonly Replacement[] {
  const create = (): Parser => {
    const parser = createParser();
    process.onDispose(() => parser.close());
    if (needsOwnTimeouts()) addTimeouts(parser, process);
    return withOwnMessages(parser, process.local(Messages).IncomingMessage.prototype);
  };
  return [
    [parsers, 'ctor', create],
    [parsers, 'list', []],
    // Node would close a surplus parser from a real `setImmediate` callback.
    [parsers, 'max', IDLE_PARSERS_MAX],
  ];
}

/** Wraps the callbacks that can run the program's code. */
function addTimeouts(parser: Parser, process: Process): void {
  process.local(StackTraces).hideTimeouts();
  for (const key of [HTTPParser.kOnHeadersComplete, HTTPParser.kOnBody, HTTPParser.kOnMessageComplete])
    parser[key] = withOwnTimeout(process, parser[key]!);
}

/** A client cannot choose the class of its responses, so the parser changes it before the program sees them. */
function withOwnMessages(parser: Parser, prototype: object): Parser {
  let incoming: IncomingMessage | null = null;
  return Object.defineProperty(parser, 'incoming', {
    get: () => incoming,
    set(message: IncomingMessage | null) {
      if (message?.constructor === IncomingMessage) Object.setPrototypeOf(message, prototype);
      incoming = message;
    },
  });
}
