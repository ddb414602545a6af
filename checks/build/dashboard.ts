// Writes dist/dashboard: the dashboard's page, its bundled script and styles, and the licences of the bundled libraries.
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const source = join(root, 'web/dashboard/page');
const output = join(root, 'dist/dashboard');

function licenceOf(library: string): string {
  const folder = join(root, 'node_modules', library);
  const file = readdirSync(folder).find((name) => /^licen[cs]e/i.test(name));
  if (file === undefined) throw new Error(`${library} has no licence file, so the dashboard cannot include it`);
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
  return `${library} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
}

const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: { dashboard: join(source, 'main.tsx'), style: join(source, 'styles/index.css') },
  outdir: output,
  bundle: true,
  minify: true,
  format: 'esm',
  target: 'es2025',
  metafile: true,
  legalComments: 'none',
  banner: { js: '/* The licences of the libraries in this file are in /dashboard/licences.txt. */' },
});
const libraries = Object.keys(metafile.inputs).flatMap(
  (file) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1] ?? [],
);
const licences = [...new Set(libraries)].sort().map(licenceOf);
writeFileSync(join(output, 'licences.txt'), licences.join(`\n${'-'.repeat(80)}\n\n`));
for (const name of ['index.html', 'icon.svg']) copyFileSync(join(source, name), join(output, name));
