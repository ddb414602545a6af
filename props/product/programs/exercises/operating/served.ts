import { writeFileSync } from 'node:fs';
import type { SchedulerSettings } from '../../../../../tasks/index.js';
import { TOKEN } from '../../environment.js';

const TOKEN_FILE = '/tmp/own-token';
let lastPort = 7300;

/** The settings with which an `OwnScheduler` serves HTTP, and the prefix of its routes. */
export function served(http: object = {}): { settings: Partial<SchedulerSettings>; base: string } {
  const listen = `127.0.0.1:${++lastPort}`;
  writeFileSync(TOKEN_FILE, TOKEN, { mode: 0o600 });
  return { settings: { http: { listen, tokenFile: TOKEN_FILE, ...http } }, base: `http://${listen}/api/v1/` };
}
