import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';

/** Returns the browser to test with, if it is installed: `$CHROMIUM`, or else `chromium`. */
export function findBrowser(): string | undefined {
  const names = [process.env['CHROMIUM'] ?? 'chromium'];
  return names.find((name) => spawnSync(name, ['--version']).status === 0);
}

interface CdpResponse {
  readonly id?: number;
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly message: string };
  readonly method?: string;
  readonly params?: Record<string, unknown>;
}

/** A page in a real browser that can reach only 127.0.0.1. It is controlled with the DevTools protocol over a pipe. */
export class Browser {
  readonly #waiting = new Map<number, (response: CdpResponse) => void>();
  readonly #folder = mkdtempSync(join(tmpdir(), 'orrery-browser-'));
  readonly #process: ChildProcess;
  readonly #commands: Writable;
  #asked = 0;
  #session = '';
  /** The page's exceptions and Content Security Policy violations. */
  readonly complaints: string[] = [];

  private constructor(program: string) {
    const options = [
      '--headless=new',
      '--remote-debugging-pipe',
      `--user-data-dir=${this.#folder}`,
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--disable-gpu',
      '--disable-dev-shm-usage',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
      // Chromium's sandbox does not work as root.
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    ];
    this.#process = spawn(program, options, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
    this.#commands = this.#process.stdio[3] as Writable;
    let rest = '';
    (this.#process.stdio[4] as Readable).setEncoding('utf8').on('data', (text: string) => {
      const messages = (rest + text).split('\0');
      rest = messages.pop() ?? '';
      for (const message of messages) this.#heard(JSON.parse(message) as CdpResponse);
    });
  }

  static async open(program: string): Promise<Browser> {
    const browser = new Browser(program);
    const { targetId } = await browser.ask('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await browser.ask('Target.attachToTarget', { targetId, flatten: true });
    browser.#session = sessionId as string;
    for (const domain of ['Page', 'Runtime', 'Log']) await browser.ask(`${domain}.enable`);
    return browser;
  }

  ask(method: string, params: Record<string, unknown> = {}): Promise<Record<string, unknown>> {
    const id = ++this.#asked;
    const session = this.#session === '' ? {} : { sessionId: this.#session };
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, ({ result, error }) =>
        error === undefined ? resolve(result ?? {}) : reject(new Error(`${method}: ${error.message}`)),
      );
      this.#commands.write(`${JSON.stringify({ id, method, params, ...session })}\0`);
    });
  }

  /** Evaluates an expression in the page. */
  async value(expression: string): Promise<unknown> {
    const response = await this.ask('Runtime.evaluate', { expression, awaitPromise: true, returnByValue: true });
    return (response['result'] as { readonly value?: unknown }).value;
  }

  async press(key: string): Promise<void> {
    const fields = {
      key,
      code: key,
      windowsVirtualKeyCode: { Tab: 9, Enter: 13 }[key],
      ...(key === 'Enter' ? { text: '\r' } : {}),
    };
    await this.ask('Input.dispatchKeyEvent', { type: 'keyDown', ...fields });
    await this.ask('Input.dispatchKeyEvent', { type: 'keyUp', ...fields });
  }

  async show(width: number, scheme: 'light' | 'dark'): Promise<void> {
    const size = { width, height: 900, deviceScaleFactor: 1, mobile: width < 600 };
    await this.ask('Emulation.setDeviceMetricsOverride', size);
    await this.ask('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value: scheme }] });
  }

  /** Takes a full-page PNG screenshot. */
  async picture(): Promise<Buffer> {
    const { data } = await this.ask('Page.captureScreenshot', { captureBeyondViewport: true });
    return Buffer.from(data as string, 'base64');
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    // Chromium exits cleanly when its command pipe closes.
    this.#commands.end();
    await ended;
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }

  #heard({ id, method, params, ...response }: CdpResponse): void {
    if (id !== undefined) {
      this.#waiting.get(id)?.(response);
      this.#waiting.delete(id);
    }
    if (method === 'Runtime.exceptionThrown' || method === 'Log.entryAdded')
      this.complaints.push(JSON.stringify(params));
  }
}
