import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { findPackageFile, missingFilesMessage } from '../../packaging/package-files.js';
import { plainText, type Route } from '../route.js';

const TYPES: Readonly<Record<string, string>> = Object.freeze({
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  txt: 'text/plain; charset=utf-8',
  svg: 'image/svg+xml',
});

/** Serves the files that `npm run build` bundles from `web/dashboard/page`. */
export function dashboardRoutes(): readonly Route[] {
  const folder = findPackageFile('dist/dashboard/');
  if (folder === undefined || !existsSync(folder)) {
    const message =
      folder === undefined
        ? missingFilesMessage('the dashboard')
        : 'the dashboard has not been built; run "npm run build" and restart the node';
    return [{ path: '/', purpose: 'read', respond: () => plainText(501, message) }];
  }
  return readdirSync(folder).flatMap((name): Route[] => {
    const type = TYPES[name.slice(name.lastIndexOf('.') + 1)];
    if (type === undefined) return [];
    const body = readFileSync(new URL(name, folder));
    const path = name === 'index.html' ? '/' : `/dashboard/${name}`;
    return [{ path, purpose: 'read', respond: () => ({ status: 200, type, body }) }];
  });
}
