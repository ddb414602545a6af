// Runs the project's migration command as a real process. The server stays in lockstep, so its clock and random values
// are simulated, and it cannot connect anywhere either.
import { Buffer } from 'node:buffer';
import { mkdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { getSystemErrorName, stripVTControlCharacters } from 'node:util';
import { reportCompile } from '../../process/host/thread-control.js';
import type { NodePlan } from '../../setup.js';
import type { CommandStep } from '../params.js';
import { frame, type Reply } from '../server/frames.js';
import { NativeProgram } from '../server/native-program.js';
import type { Lockstep } from '../server/lockstep.js';
import { COMMAND_RUNNER } from '../server/native-build.js';
import { ServerError, ServerUnavailable, type Input } from '../server/server.js';
import { commandEnvironment } from './command-environment.js';

const OUTPUT_BYTES_MAX = 3_000;
const REFUSALS_MAX = 5;
const TICK_MS = 100;
const NOTICE_AFTER_MS = 5_000;
/** The id under which the runner reports what the command prints. */
const CONSOLE = 0;
/** glibc tries these local services when it looks up a user or a host. */
const NAME_SERVICE = /^(\/var)?\/(run\/(nscd|systemd)|lib\/sss)\//;

export function runMigrationCommand(server: Lockstep, step: CommandStep, node: NodePlan): void {
  const runner = new NativeProgram(COMMAND_RUNNER, [String(server.params.port)]);
  try {
    const home = join(runner.folder, 'home');
    mkdirSync(home);
    const env = commandEnvironment(step, { params: server.params, node, port: runner.receive().id, home });
    const strings = [step.cwd, step.command, ...Object.entries(env).map(([name, value]) => `${name}=${value}`)];
    runner.send([frame('start', Number(step.isolate), Buffer.from(`${strings.join('\0')}\0`))]);
    new Relay(server, runner, step, node).runToEnd();
  } finally {
    runner.close();
  }
}

/** Passes bytes between the command's connections and the server. */
class Relay {
  private exitCode: number | undefined;
  private hasLoggedIn = false;
  private hasRefusedLogin = false;
  private output = Buffer.alloc(0);
  private readonly refusals = new Set<string>();
  /** When each connection that awaits the end of a reply last sent something, in real time. */
  private readonly waitingSinceMs = new Map<number, number>();

  constructor(
    private readonly server: Lockstep,
    private readonly runner: NativeProgram,
    private readonly step: CommandStep,
    private readonly node: NodePlan,
  ) {}

  runToEnd(): void {
    const { runner, step } = this;
    const startMs = performance.now();
    let [lastMs, tickMs] = [startMs, startMs];
    while (this.exitCode === undefined) {
      const inputs: Input[] = [];
      runner.send([frame('run')]);
      for (let reply = runner.receive(); reply.kind !== 'done'; reply = runner.receive()) this.take(reply, inputs);
      if (inputs.length > 0) this.runServer(inputs, 0);
      const nowMs = performance.now();
      // The server's clock advances only while a statement waits, so that `now()` does not depend on the machine's speed.
      if (nowMs - Math.max(tickMs, Math.min(...this.waitingSinceMs.values())) >= TICK_MS) {
        tickMs = nowMs;
        this.runServer([], TICK_MS * 1000);
      }
      if (lastMs - startMs < NOTICE_AFTER_MS && nowMs - startMs >= NOTICE_AFTER_MS)
        writeSync(2, `${this.node.id}: running ${JSON.stringify(step.command)}; its result will be cached\n`);
      if (nowMs - startMs > step.timeoutMs)
        this.fail(`did not exit within ${step.timeoutMs} ms; close its connections, or raise timeoutMs`);
      reportCompile(nowMs - lastMs);
      lastMs = nowMs;
    }
    if (this.exitCode !== 0) this.fail(`exited with code ${this.exitCode}`);
    if (!this.hasLoggedIn) this.fail('never connected to the private server');
  }

  private take({ kind, id, body }: Reply, inputs: Input[]): void {
    switch (kind) {
      case 'opened':
        return void inputs.push({ kind: 'open', id });
      case 'closed':
        return void inputs.push({ kind: 'end', id });
      case 'output':
        if (id === CONSOLE) return void (this.output = Buffer.concat([this.output, body]).subarray(-OUTPUT_BYTES_MAX));
        this.waitingSinceMs.set(id, performance.now());
        return void inputs.push({ kind: 'input', id, bytes: body.toString('latin1') });
      case 'refused':
        return this.noteRefusal(body.toString(), id);
      case 'exited':
        return void (this.exitCode = id);
      default:
        throw new ServerUnavailable(
          `this system cannot isolate the init command ${JSON.stringify(this.step.command)} (${body.toString()}: ${getSystemErrorName(-id)}), so it could reach a real database; use Linux 5.9 or newer with seccomp, or check that the command connects only to $DATABASE_URL and add isolate: false`,
        );
    }
  }

  private noteRefusal(address: string, port: number): void {
    if (this.refusals.size === REFUSALS_MAX || NAME_SERVICE.test(address)) return;
    this.refusals.add(port === 0 ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`);
  }

  private runServer(inputs: readonly Input[], afterUs: number): void {
    const { server, runner, waitingSinceMs } = this;
    for (const event of server.runAlone(inputs, afterUs)) {
      if (event.kind === 'closed') {
        waitingSinceMs.delete(event.id);
        runner.send([frame('end', event.id)]);
      } else if (event.kind === 'output') {
        const isReady = server.installation.engine.sql?.endsReply(event.bytes) === true;
        if (isReady) waitingSinceMs.delete(event.id);
        this.hasLoggedIn ||= isReady;
        this.hasRefusedLogin ||= server.installation.engine.refusesLogin(event.bytes, undefined);
        runner.send([frame('input', event.id, Buffer.from(event.bytes, 'latin1'))]);
      }
    }
  }

  private fail(problem: string): never {
    const { installation, params } = this.server;
    const url = `${params.kind}://${params.user}@${this.node.id}/${params.database}`;
    const parts = [
      `the init command ${JSON.stringify(this.step.command)} ${problem}`,
      this.refusals.size > 0 && `its connections to ${[...this.refusals].join(', ')} were blocked`,
      this.hasRefusedLogin
        ? `a login was refused: ${installation.engine.loginAdvice(params)}`
        : !this.hasLoggedIn &&
          `it must connect to $DATABASE_URL, or to a variable that you set, as in env: { DB_URL: '${url}' }`,
    ];
    const message = stripVTControlCharacters(`${parts.filter(Boolean).join('; ')}\n${this.output.toString()}`);
    // A tool may print the URL of the real database, with its password.
    throw new ServerError(
      message
        .replace(/(:\/\/[^\s:/]*:)\S+@/g, '$1***@')
        .replace(/[^\P{Cc}\n\t]/gu, '')
        .trim(),
    );
  }
}
