// The entry point of `npm run docs`. It regenerates the pages that show command output, measurements or the fault
// registry. Tests check that those pages are up to date.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connectivityPage } from './connectivity-document.js';
import { definitionsSchema, SCHEMA_FILE } from './definitions-schema.js';
import { faultReference } from './fault-reference.js';
import { papersPages } from './papers-document.js';
import { faultScenarios } from './fault-scenarios.js';
import { promisesPage } from './promises-document.js';
import { simulationPage, SIMULATION_PAGES } from './simulation-document.js';

const PICTURES: Readonly<Record<string, readonly string[]>> = {
  'docs/images/raft-election.svg': ['--from-ms', '900', '--to-ms', '1900'],
};
const TIMEOUT_MS = 120_000;

/** The expected content of a file, with its path relative to the repository root. */
export interface Document {
  readonly path: string;
  readonly text: string;
}

/** The pictures of `orrery replay raft --seed 2 --picture`. */
export function pictureDocuments(root: string): readonly Document[] {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-docs-'));
  try {
    return Object.entries(PICTURES).map(([path, part]) => {
      const file = join(folder, 'picture.svg');
      const args = ['dist/cli/main.js', 'replay', 'raft', '--seed', '2', '--lines', '0', '--picture', file, ...part];
      execFileSync(process.execPath, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'], timeout: TIMEOUT_MS });
      return { path, text: readFileSync(file, 'utf8') };
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

export function faultsDocument(): Document {
  return { path: 'docs/reference/faults.md', text: `${faultReference()}\n${faultScenarios()}` };
}

/** Returns the page and charts on the experiments from the Raft, SWIM and Lifeguard papers. */
export function papersDocuments(root: string): readonly Document[] {
  const { text, pictures } = papersPages(JSON.parse(readFileSync(join(root, 'bench/papers/papers.json'), 'utf8')));
  return [
    { path: 'docs/reference/papers.md', text },
    ...Object.entries(pictures).map(([name, picture]) => ({ path: `docs/images/${name}`, text: picture })),
  ];
}

export function connectivityDocuments(root: string): readonly Document[] {
  const measured = readFileSync(join(root, 'bench/partial-connectivity.json'), 'utf8');
  return [{ path: 'docs/reference/partial-connectivity.md', text: connectivityPage(JSON.parse(measured)) }];
}

export function promisesDocument(): Document {
  return { path: 'docs/reference/coordinators.md', text: promisesPage() };
}

function main(): void {
  const root = process.cwd();
  for (const { path, text } of [
    faultsDocument(),
    ...SIMULATION_PAGES.map((page) => ({ path: page, text: simulationPage(root, page) })),
    ...papersDocuments(root),
    ...connectivityDocuments(root),
    promisesDocument(),
    { path: SCHEMA_FILE, text: definitionsSchema() },
    ...pictureDocuments(root),
  ]) {
    const file = join(root, path);
    const isFresh = existsSync(file) && readFileSync(file, 'utf8') === text;
    if (!isFresh) writeFileSync(file, text);
    console.log(`${path} ${isFresh ? 'is up to date' : 'was updated'}`);
  }
}

const entry = process.argv[1];
if (entry !== undefined && import.meta.url === pathToFileURL(entry).href) main();
