import { join } from 'node:path';
import { onAbandon } from '../../process/host/thread-control.js';
import { DataFolder } from './data-folder.js';
import { serverUser } from './folders.js';
import { frame } from './frames.js';
import { NativeProgram } from './native-program.js';
import { nativeFolder, SUPERVISOR } from './native-build.js';

const IDLE_MAX = 8;

/** Starting a program from Node is slow, so a thread reuses its supervisors. They run no server while they are idle. */
const idle: Supervisor[] = [];
// A terminated run closes all programs.
onAbandon(() => void idle.splice(0));

export class Supervisor extends NativeProgram {
  readonly data = new DataFolder(this.folder);

  private constructor(
    private readonly kind: string,
    library: string,
  ) {
    super(SUPERVISOR, [join(nativeFolder(), library), ...Object.values(serverUser ?? {}).map(String)]);
  }

  /** @param kind Supervisors of one kind have similar files, which are quick to restore. */
  static acquire(kind: string, library: string): Supervisor {
    const index = idle.findIndex((supervisor) => supervisor.kind === kind);
    return index < 0 ? new Supervisor(kind, library) : idle.splice(index, 1)[0]!;
  }

  /** Returns when all of the server's processes are gone. */
  killServer(): void {
    this.send([frame('kill')]);
    while (this.receive().kind !== 'done');
  }

  release(): void {
    if (this.isClosed) return;
    this.killServer();
    if (idle.push(this) > IDLE_MAX) idle.shift()!.close();
  }
}
