import { readFileSync } from 'node:fs';
import type { Route } from './route.js';

const TYPES: Readonly<Record<string, string>> = Object.freeze({
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
});

const FILES = [
  'index.html',
  'icon.svg',
  'style.css',
  'attempts.js',
  'changes.js',
  'dashboard.js',
  'elements.js',
  'execution-row.js',
  'graph-layout.js',
  'node-api.js',
  'node-row.js',
  'run-view.js',
  'schedule-row.js',
  'times.js',
  'workflow-graph.js',
] as const;

/** The page for people, at `/`, and what it is made of. */
export function pageFiles(): readonly Route[] {
  // From `service/http/` in a source tree and from `dist/service/http/` in a build.
  const depth = import.meta.url.includes('/dist/service/') ? '../../..' : '../..';
  return FILES.map((name) => {
    const body = readFileSync(new URL(`${depth}/web/dashboard/${name}`, import.meta.url));
    const type = TYPES[name.slice(name.lastIndexOf('.') + 1)] ?? 'text/plain';
    const path = name === 'index.html' ? '/' : `/dashboard/${name}`;
    return { path, purpose: 'read', answer: () => ({ status: 200, type, body }) };
  });
}
