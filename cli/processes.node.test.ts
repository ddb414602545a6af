import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BANK, scenarioSource } from '../sim/process/bank.fixture.js';
import { writeProject } from '../sim/process/simulate.fixture.js';
import { InspectorClient } from './inspector-client.fixture.js';

const MAIN = resolve('dist/cli/main.js');
const HUNT = ['hunt', './scenario.ts', '--seeds', '1..1', '--workers', '1', '--no-verify'];
const ARTIFACT = 'orrery-out/bank-1.json';

function orrery(cwd: string, ...args: readonly string[]): { code: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], {
    cwd,
    encoding: 'utf8',
    timeout: 120_000,
  });
  return { code: status, text: stdout + stderr };
}

/** A project whose server calls a function of a package, which is not instrumented. */
function withPackage(source: string): string {
  return writeProject({
    'node_modules/greedy/index.js': source,
    'server.cjs': `console.log('started');\nsetTimeout(() => {\n  require('greedy')();\n}, 100);`,
    'client.mjs': '',
    'scenario.ts': scenarioSource('server.cjs'),
  });
}

test('replay prints console output as text, notices a change to an imported file, and says why it has no state', () => {
  const folder = writeProject({ ...BANK, 'client.mjs': `import './util.mjs';${BANK['client.mjs']}`, 'util.mjs': '' });
  expect(orrery(folder, ...HUNT)).toMatchObject({ code: 1, text: expect.stringContaining('client.mjs:9') });
  appendFileSync(join(folder, 'util.mjs'), '// changed');
  const { code, text } = orrery(folder, 'replay', ARTIFACT, '--lines', '4', '--json', 'run.json');
  expect(code).toBe(1);
  expect(text).toContain('scenario.ts or a file that it uses has changed');
  expect(text).toMatch(/c1:\d+\tstep\tc1 receives from n1: 200 OK 190 \(for GET \/balance\); runs client.mjs:/);
  expect(text).toContain('Use --console to see all');
  expect(JSON.parse(readFileSync(join(folder, 'run.json'), 'utf8')).console[0]).toMatchObject({
    stream: 'stdout',
    text: '\x1b[31m<b>balance 110',
  });
  expect(orrery(folder, 'replay', ARTIFACT, '--console').text).toMatch(
    /\tn1:\d+\tstdout\t\\u001b\[31m<b>balance 110\n/,
  );
  expect(orrery(folder, 'replay', ARTIFACT, '--state', 'n1/process')).toMatchObject({
    code: 2,
    text: expect.stringContaining('a process keeps its state in its own variables'),
  });
});

test('a hunt reports the step at which a process exhausts the heap', () => {
  const folder = withPackage('module.exports = () => { for (const all = []; ; ) all.push(Array(1e5).fill(0.5)); };');
  const { code, text } = orrery(folder, ...HUNT, '--seed-memory', '64');
  expect(text).toContain('while running node n1 at step n1:2: ran out of heap memory');
  expect(code).toBe(1);
});

test('verify quotes the first output that differs', () => {
  // The properties of a built-in method are not isolated, so this counter survives from one run to the next.
  const server = `Math.abs.runs = (Math.abs.runs ?? 0) + 1;
    require('node:fs').writeFileSync('/log', 'the same\\nrun ' + Math.abs.runs);`;
  const folder = writeProject({ 'server.cjs': server, 'client.mjs': '', 'scenario.ts': scenarioSource('server.cjs') });
  const { code, text } = orrery(
    folder,
    'verify',
    './scenario.ts',
    '--seeds',
    '1..1',
    '--threads',
    'none',
    '--others',
    '0',
    '--alone',
    '0',
  );
  expect(text).toContain('process output to file /log: "run 1" alone, "run 2" after others (server.cjs:2)');
  expect(code).toBe(3);
});

interface Frame {
  readonly callFrameId: string;
  readonly location: { readonly scriptId: string; readonly lineNumber: number; readonly columnNumber: number };
}

test.each([
  { step: 'n1:2', line: 6, value: 1 },
  { step: 'n1:3', line: 7, value: 2 },
])('--break $step pauses at line $line of the TypeScript source', async ({ step, line, value }) => {
  const server = `interface Unused {
      field: number;
    }
    let count: number = 1;
    const pause = (): Promise<void> => new Promise((resume) => setTimeout(resume, 10));
    setTimeout(async () => { count++;
      await pause();
      count++;
    }, 10);`;
  const cwd = writeProject({ 'server.ts': server, 'client.mjs': '', 'scenario.ts': scenarioSource('server.ts') });
  const replay = spawn(process.execPath, [MAIN, 'replay', './scenario.ts', '--seed', '1', '--break', step], { cwd });
  onTestFinished(() => void replay.kill('SIGKILL'));
  let stderr = '';
  replay.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  while (!/ws:\S+\s/.test(stderr)) await once(replay.stderr, 'data');
  const debuggee = await InspectorClient.connect(/ws:\S+/.exec(stderr)![0]);
  onTestFinished(() => debuggee.close());
  debuggee.send('Debugger.enable');
  // The URL is printed just before the process starts to wait, so a single request could be too early.
  const asking = setInterval(() => debuggee.send('Runtime.runIfWaitingForDebugger'), 20);
  const paused = await debuggee.next('Debugger.paused').finally(() => clearInterval(asking));
  const { callFrameId, location } = (paused['callFrames'] as Frame[])[0]!;
  const { url, sourceMapURL } = debuggee.scripts.get(location.scriptId)!;
  const map = new SourceMap(JSON.parse(Buffer.from(sourceMapURL.split(',')[1]!, 'base64').toString()));
  expect(url).toMatch(/server\.ts$/);
  expect(map.payload.sourcesContent).toEqual([server]);
  expect(map.findEntry(location.lineNumber, location.columnNumber)).toMatchObject({ originalLine: line - 1 });
  debuggee.send('Debugger.evaluateOnCallFrame', { callFrameId, expression: 'count' });
  expect(await debuggee.next('result')).toMatchObject({ result: { value } });
});
