import { Buffer } from 'node:buffer';
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onAbandon } from '../../process/tracing/thread-control.js';
import { DataFolder } from './data-folder.js';
import { newWorkFolder, serverUser } from './folders.js';
import { frame, ReplyReader, type Reply } from './frames.js';
import { LIBRARY, nativeFolder, SUPERVISOR } from './native-build.js';
import { ServerError } from './server.js';

const IDLE_MAX = 8;
const LOG_TAIL_BYTES = 2_000;

/** Starting a program from Node is slow, so a thread reuses its supervisors. They run no server while they are idle. */
const idle: Supervisor[] = [];
const busy = new Set<Supervisor>();
onAbandon(() => busy.forEach((supervisor) => supervisor.close()));

/**
 * A running `native/supervisor.c`, with which this thread talks synchronously through two named pipes. The pipes close
 * however the thread ends, and the supervisor then cleans up.
 */
export class Supervisor {
  readonly data: DataFolder;
  isClosed = false;
  private readonly fds: readonly [requests: number, replies: number, log: number];
  private readonly replies: ReplyReader;

  private constructor(private readonly kind: string) {
    const native = nativeFolder();
    const folder = newWorkFolder();
    this.data = new DataFolder(folder);
    execFileSync('mkfifo', ['requests', 'replies'], {
      cwd: folder,
      env: { PATH: `/usr/bin:/bin:${process.env['PATH']}` },
    });
    const [requests, replies] = [openPipe(join(folder, 'requests')), openPipe(join(folder, 'replies'))];
    const log = openSync(join(folder, 'log'), 'a+');
    const args = [folder, join(native, LIBRARY), ...Object.values(serverUser ?? {}).map(String)];
    // In a session of its own, it survives Ctrl-C long enough to clean up. A failure to start shows as closed pipes.
    spawn(join(native, SUPERVISOR), args, { stdio: [requests.read, replies.write, log], detached: true, env: {} })
      .on('error', () => undefined)
      .unref();
    closeSync(requests.read);
    closeSync(replies.write);
    this.fds = [requests.write, replies.read, log];
    this.replies = new ReplyReader(replies.read);
  }

  /** @param kind Supervisors of one kind have similar files, which are quick to restore. */
  static acquire(kind: string): Supervisor {
    const index = idle.findIndex((supervisor) => supervisor.kind === kind);
    const supervisor = index < 0 ? new Supervisor(kind) : idle.splice(index, 1)[0]!;
    busy.add(supervisor);
    return supervisor;
  }

  send(frames: readonly Buffer[]): void {
    if (this.isClosed) throw new ServerError('the server has been stopped');
    try {
      writeFileSync(this.fds[0], Buffer.concat(frames));
    } catch {
      this.lost();
    }
  }

  receive(): Reply {
    return this.replies.next() ?? this.lost();
  }

  /** Returns when all of the server's processes are gone. */
  killServer(): void {
    this.send([frame('kill')]);
    while (this.receive().kind !== 'done');
  }

  /** The last lines that the server has printed. */
  logTail(): string {
    const bytes = Buffer.alloc(LOG_TAIL_BYTES);
    const start = Math.max(0, fstatSync(this.fds[2]).size - bytes.length);
    const text = bytes.toString('utf8', 0, readSync(this.fds[2], bytes, 0, bytes.length, start));
    return text.trim().split('\n').slice(-3).join(' ').replace(/\s+/g, ' ');
  }

  release(): void {
    if (this.isClosed) return;
    this.killServer();
    busy.delete(this);
    if (idle.push(this) > IDLE_MAX) idle.shift()!.close();
  }

  /** Makes the supervisor kill its server, remove its folder and exit. */
  close(): void {
    if (!this.isClosed) for (const fd of this.fds) closeSync(fd);
    this.isClosed = true;
    busy.delete(this);
  }

  private lost(): never {
    const log = this.logTail();
    this.close();
    throw new ServerError(`the server's supervisor was killed or has failed; the log ends with: ${log}`);
  }
}

function openPipe(path: string): { readonly read: number; readonly write: number } {
  // Opening one end would wait for the other.
  const both = openSync(path, 'r+');
  const ends = { read: openSync(path, 'r'), write: openSync(path, 'w') };
  closeSync(both);
  return ends;
}
