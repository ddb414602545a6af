import type { ChildProcess } from 'node:child_process';
import { required } from '../../required.js';

/** A child process. It is only signalled while it is running, so a signal never reaches a reused process id. */
export class OwnProcess {
  /** Resolves with the exit code, or with 128 if a signal ended the process. */
  readonly exited: Promise<number>;
  isRunning = true;

  constructor(readonly child: ChildProcess) {
    this.exited = new Promise((done) => {
      child.once('exit', (code) => {
        this.isRunning = false;
        done(code ?? 128);
      });
    });
  }

  get pid(): number {
    return required(this.child.pid, 'the pid of a started process');
  }

  kill(signal: NodeJS.Signals): void {
    if (this.isRunning) this.child.kill(signal);
  }
}
