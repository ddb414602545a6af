import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const MAIN = fileURLToPath(new URL('../../cli/main.js', import.meta.url));
const TIME_MAX_MS = 300_000;
const OUTPUT_BYTES_MAX = 1024 ** 3;
const PAGES_MAX = 10_000;

type Page = Readonly<Record<string, unknown>>;

/** Reaches a scheduler through the `orrery` command and through its HTTP API. */
export class Clients {
  constructor(
    private readonly folder: string,
    private readonly address: string,
  ) {}

  /** Returns the standard output of a command. */
  async command(...args: readonly string[]): Promise<string> {
    const options = { timeout: TIME_MAX_MS, maxBuffer: OUTPUT_BYTES_MAX };
    return (await promisify(execFile)(process.execPath, [MAIN, ...args, '--folder', this.folder], options)).stdout;
  }

  async commandJson<Result>(...args: readonly string[]): Promise<Result> {
    return JSON.parse(await this.command(...args, '--json')) as Result;
  }

  /** Writes a file for a command, and returns its path. */
  file(name: string, text: string): string {
    const path = join(this.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Sends a GET request, or a POST request if there is a body. */
  async request<Result = Page>(route: string, body?: string, type = 'application/json'): Promise<Result> {
    const response = await fetch(`http://${this.address}/api/v1/${route}`, {
      signal: AbortSignal.timeout(TIME_MAX_MS),
      ...(body !== undefined && { method: 'POST', body, headers: { 'content-type': type } }),
    });
    if (!response.ok) throw new Error(`${route}: status ${response.status}: ${await response.text()}`);
    return (await response.json()) as Result;
  }

  /**
   * Counts the items of the field `list` on all pages.
   * @param route A route that has a query.
   * @param cursor The query field that takes a page's `next`.
   */
  async countPages(route: string, list: string, cursor: string, body?: string): Promise<number> {
    let count = 0;
    for (let pages = 0, query = ''; pages < PAGES_MAX; pages++) {
      const page = await this.request(route + query, body);
      count += (page[list] as readonly unknown[]).length;
      const next = page['next'] as string | number | null;
      if (next === null || page['hasMore'] === false) return count;
      query = `&${cursor}=${encodeURIComponent(next)}`;
    }
    throw new Error(`${route} has more than ${PAGES_MAX} pages`);
  }
}
