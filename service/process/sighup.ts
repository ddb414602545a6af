import { closeSync, openSync } from 'node:fs';

/** Sets the handler of SIGHUP. If a signal arrived earlier, the handler is called immediately, once. */
export type OnHangUp = (handler: (isTerminalClosed: boolean) => void) => void;

let onHangUp: OnHangUp | undefined;

/**
 * Stops SIGHUP from killing the process, and remembers the signal until there is a handler. Repeated calls return the
 * same function. This module has almost no imports, so the CLI can call it before it loads the node.
 */
export function holdHangUps(): OnHangUp {
  if (onHangUp !== undefined) return onHangUp;
  let isPending = false;
  let handle = (): void => void (isPending = true);
  process.on('SIGHUP', () => handle());
  const startedInTerminal = hasTerminal();
  onHangUp = (handler) => {
    // Windows sends SIGHUP only when the console closes.
    handle = () => handler(process.platform === 'win32' || (startedInTerminal && !hasTerminal()));
    if (isPending) handle();
  };
  return onHangUp;
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}
