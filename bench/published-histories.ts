import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Plain } from '../runtime/schema/data.js';
import { readHistory, type History } from '../sim/checkers/histories/index.js';
import { casRegister, keyValue, multiRegister, type AnyModel } from '../sim/checkers/linearizability/index.js';

// The data is outside the repository. One path is relative to this source file, and the other to its compiled copy.
const FOLDERS = ['../../shared/data/', '../../../shared/data/'].map((path) =>
  fileURLToPath(new URL(path, import.meta.url)),
);
const FOLDER = FOLDERS.find((folder) => existsSync(folder)) ?? FOLDERS.join(' or ');

/** A third-party history with its published verdict. */
export interface PublishedCase {
  readonly name: string;
  readonly isLinearizable: boolean;
  readonly model: AnyModel;
  /** The initial value of a register or key. */
  readonly initial: Plain;
  read(): History;
}

interface PublishedVerdict {
  readonly linearizable: boolean;
  readonly model: string;
}

/** Whether the published histories are available. They are not part of the repository. */
export function hasPublishedCases(): boolean {
  return existsSync(`${FOLDER}porcupine/verdicts.json`);
}

/** The cases of one collection. Cases whose file is missing are skipped. */
export function publishedCases(collection: 'porcupine' | 'knossos'): readonly PublishedCase[] {
  const folder = `${FOLDER}${collection}/`;
  const verdicts = JSON.parse(readFileSync(`${folder}verdicts.json`, 'utf8')) as Record<string, PublishedVerdict>;
  return Object.entries(verdicts)
    .filter(([name]) => existsSync(folder + name))
    .map(([name, { linearizable }]) => ({
      name: `${collection}/${name}`,
      isLinearizable: linearizable,
      ...modelOf(collection, name),
      read: () => readHistory(readFileSync(folder + name, 'utf8'), { file: name }),
    }));
}

function modelOf(collection: string, name: string): Pick<PublishedCase, 'model' | 'initial'> {
  if (name.startsWith('kv/')) return { model: keyValue(), initial: '' };
  // Knossos's tests start with the value 0.
  if (name.startsWith('multi-register/')) return { model: multiRegister({ x: 0, y: 0 }), initial: 0 };
  const initial = collection === 'knossos' ? 0 : null;
  return { model: casRegister(initial), initial };
}
