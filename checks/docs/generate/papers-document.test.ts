import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { connectivityDocuments, papersDocuments, promisesDocument } from './docs.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

describe('docs/reference/papers.md', () => {
  it('and its charts show the current results (`npm run docs` regenerates them)', () => {
    const documents = papersDocuments(root);
    expect(documents.length).toBe(4);
    for (const { path, text } of documents) {
      expect(existsSync(root + path), path).toBe(true);
      expect(readFileSync(root + path, 'utf8'), path).toBe(text);
    }
  });
});

describe('docs/reference/partial-connectivity.md', () => {
  it('shows the current results (`npm run docs` regenerates it)', () => {
    const documents = connectivityDocuments(root);
    expect(documents.length).toBe(1);
    for (const { path, text } of documents) expect(readFileSync(root + path, 'utf8'), path).toBe(text);
  });
});

describe('docs/reference/coordinators.md', () => {
  it('lists the guarantees that the coordinators declare (`npm run docs` regenerates it)', () => {
    const { path, text } = promisesDocument();
    expect(readFileSync(root + path, 'utf8')).toBe(text);
  });
});
