import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { causeLines } from '../../../sim/explanation/format/cause-text.js';
import { escapeText } from '../../report/markup.js';
import { PACKAGE_ROOT } from './package-root.js';
import { packPageData, type PageData } from './page-data.js';
import { STYLE } from './style.js';

/**
 * Builds the debugger as one HTML file. The file's Content Security Policy blocks all network requests, even from the
 * scenario's code. The exception is a served page that needs `orrery ui` for reruns. It contains no code of the user's.
 */
export async function debuggerPage(data: PageData): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(PACKAGE_ROOT, 'dist/web/debugger/page/main.js')],
    bundle: true,
    minify: true,
    write: false,
    target: 'es2025',
  });
  const script = outputFiles[0]!.text;
  const hash = createHash('sha256').update(script).digest('base64');
  const runner = data.simulation?.runner;
  const connect = runner !== undefined && 'isServed' in runner && runner.isServed ? "connect-src 'self'; " : '';
  const policy = `default-src 'none'; ${connect}script-src 'sha256-${hash}'; worker-src blob:; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'none'`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeText(data.title)} · Orrery</title>
<link rel="icon" href="data:,">
<style>${STYLE}</style>
<body>
<pre id="preview">${escapeText(previewOf(data))}</pre>
<script id="data" type="application/octet-stream">${gzipSync(packPageData(data)).toString('base64')}</script>
<script>${script}</script>
</html>
`;
}

/**
 * The events that led to the violation, as plain text. This is for viewers that do not run scripts, such as an email
 * client.
 */
function previewOf({ title, difference, run }: PageData): string {
  const cause = run.cause === undefined ? [] : [...causeLines(run.cause), ''];
  const story = run.story.map(({ lines }, index) => `${index + 1}. ${lines.join('\n     ')}`);
  return [title, difference ?? [], run.summary, '', cause, story].flat().join('\n');
}
