export interface Statement {
  readonly text: string;
  readonly offset: number;
  /** The lines that follow `COPY … FROM stdin`. */
  readonly copyData?: string;
  /** For example `\gexec`. The server cannot run this statement, and no other follows it. */
  readonly psqlCommand?: string;
}

/** A line comment, a command of psql, a string with escapes, a word, the start of a quoted part, or one character. */
const TOKEN = /--.*|\\.*|e'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*'|[\p{L}_][\p{L}\w$]*|\/\*|\$(?:[\p{L}_][\p{L}\w]*)?\$|\S/giu;
/** pg_dump writes `\restrict`, which only concerns psql. */
const IGNORED = /^(--|\/\*|\\(un)?restrict\b)/;

/** Splits a script at its semicolons. Some statements cannot run in a transaction, so they are sent one by one. */
export function* splitStatements(sql: string): Generator<Statement> {
  const tokens = new RegExp(TOKEN);
  let offset: number | undefined;
  let [depth, blockDepth, previous, isCopy] = [0, 0, '', false];
  for (let match = tokens.exec(sql); match !== null; match = tokens.exec(sql)) {
    const token = match[0].toLowerCase();
    tokens.lastIndex = endOfToken(sql, match[0], tokens.lastIndex);
    if (IGNORED.test(token) || (token === ';' && offset === undefined)) continue;
    if (token.startsWith('\\'))
      return yield { text: match[0], offset: match.index, psqlCommand: match[0].split(/\s/, 1)[0]! };
    offset ??= match.index;
    depth += Number(token === '(') - Number(token === ')');
    if ((previous === 'begin' && token === 'atomic') || (blockDepth > 0 && token === 'case')) blockDepth++;
    if (blockDepth > 0 && token === 'end') blockDepth--;
    isCopy ||= previous === 'from' && token === 'stdin' && /^copy/i.test(sql.slice(offset, offset + 4));
    previous = token;
    if (token !== ';' || depth > 0 || blockDepth > 0) continue;
    const copied = isCopy ? /^.*\r?\n([^]*?)(?:^\\\.$|$(?![^]))/m.exec(sql.slice(tokens.lastIndex)) : null;
    yield { text: sql.slice(offset, match.index), offset, ...(isCopy && { copyData: copied?.[1] ?? '' }) };
    tokens.lastIndex += copied?.[0].length ?? 0;
    [offset, isCopy] = [undefined, false];
  }
  if (offset !== undefined) yield { text: sql.slice(offset), offset };
}

/** If a token opens a quoted part or a comment, returns where that ends. */
function endOfToken(sql: string, token: string, start: number): number {
  if (/^(['"]|\$.*\$)$/.test(token)) {
    const close = sql.indexOf(token, start);
    return close < 0 ? sql.length : close + token.length;
  }
  if (token !== '/*') return start;
  const marks = /\/\*|\*\//g;
  marks.lastIndex = start;
  for (let depth = 1; depth > 0;) {
    const mark = marks.exec(sql);
    if (mark === null) return sql.length;
    depth += mark[0] === '/*' ? 1 : -1;
  }
  return marks.lastIndex;
}
