// Lets the fault `hold-message` hold an asynchronous file operation, in a plan with `processes.holdsFiles`.
//
// `TrafficControl` holds messages on connections. So each operation poses as a connection from the node to itself, and each of
// its system calls as one byte. A fault starts in the window after its trigger, so each call first waits for that window.
import { basename, isAbsolute } from 'node:path';
import { withoutIds } from '../../faults/aiming/activity.js';
import type { ConnectionFault } from '../../faults/world-control.js';
import { shortPath } from '../modules/source-places.js';
import type { Device, Process } from '../process.js';

/** Reports a system call, and makes it once no fault holds it. */
type Gate = (syscall: string, proceed: () => void) => void;

export class FileHolds implements Device {
  /** Until a server has a connection, no request can race, and its start is not slowed down. */
  private isServing = false;
  private operations = 0;
  /** By connection: the offset of the call that is held. */
  private readonly limits = new Map<string, number>();

  static noteConnection(system: Process['system']): void {
    if (system.host.processPlan.holdsFiles === true) system.device(FileHolds).isServing = true;
  }

  /** Returns undefined if the operation cannot be held. `cause` is its name, such as `fs.writeFile`. */
  static gateFor(process: Process, cause: string, paths: readonly string[]): Gate | undefined {
    const { system } = process;
    if (system.host.processPlan.holdsFiles !== true) return undefined;
    const holds = system.device(FileHolds);
    return holds.isServing ? holds.newGate(process, cause, paths.map(shownPath)) : undefined;
  }

  control(fault: ConnectionFault): void {
    if (fault.kind === 'limit') this.limits.set(fault.connection, fault.offset);
  }

  crash(): void {
    this.isServing = false;
  }

  private newGate(process: Process, cause: string, paths: readonly string[]): Gate {
    const { system } = process;
    const { node, lookAheadUs } = system.host;
    const connection = `${node}:file ${++this.operations}`;
    // The folder is left out, so that a plan also fits a copy of the project in another place.
    const name = paths[0] === undefined ? 'an open file' : withoutIds(basename(paths[0]));
    const details = { connection, paths, peer: node, text: [cause, ...paths].join(' ') };
    const sender = process.origins?.sender();
    let calls = 0;
    return (syscall, proceed) => {
      const offset = calls++;
      system.report({ type: 'file:call', subject: `${name} (${syscall} in ${cause})`, offset, sender, ...details });
      const wait = (): void => void process.loop.after(lookAheadUs, cause, poll);
      const poll = (): void => (offset < (this.limits.get(connection) ?? Infinity) ? proceed() : wait());
      if (process.isAlive) wait();
    };
  }
}

export function shownPath(path: string): string {
  return isAbsolute(path) ? shortPath(path) : path;
}
