const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/**
 * Returns a comment with a source map that lets a debugger show the user's file instead of the instrumented code.
 * @param lines For each line of the instrumented code, its line in `text`, starting at 1.
 */
export function sourceMapComment(url: string, text: string, lines: readonly number[]): string {
  const mappings = lines.map((line, index) => `AA${vlq(line - (lines[index - 1] ?? 1))}A`).join(';');
  const map = JSON.stringify({ version: 3, sources: [url], sourcesContent: [text], names: [], mappings });
  return `\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}`;
}

/** The variable-length encoding of source maps: the sign in the lowest bit, then five bits per digit. */
function vlq(value: number): string {
  let rest = value < 0 ? -2 * value + 1 : 2 * value;
  let text = '';
  for (; rest >= 32; rest >>>= 5) text += DIGITS[32 + (rest & 31)];
  return text + DIGITS[rest];
}
