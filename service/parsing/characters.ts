import type { DefinitionFault } from '../../scheduler/task-files/index.js';

/* Text copied from a web page or a word processor contains characters that are invisible or only look like syntax. */

const CONFUSABLE = new RegExp(
  [
    // Unusual spaces, and invisible characters that are not part of an emoji.
    /(?![ \t\r\n])[\p{Z}\p{Cc}]|\r(?!\n|$)/u,
    /(?<![\p{Emoji_Presentation}\p{Extended_Pictographic}]\ufe0f?)[\p{Cf}\p{Default_Ignorable_Code_Point}]/u,
    // Typographic dashes, quotes and operators, full-width ASCII, and the Unicode replacement character.
    /[\u00b4\u037e\u2010-\u2015\u2018-\u201f\u2022\u2032\u2033\u2044\u2212\u2215\u2217\u2236\uff01-\uff5e\ufffd]/u,
    // Cyrillic and Greek letters in a Latin word.
    /(?<=[A-Za-z])[\p{sc=Cyrillic}\p{sc=Greek}]|[\p{sc=Cyrillic}\p{sc=Greek}](?=[A-Za-z])/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

const SPACE = 'replace it with a normal space';

/** A character is described by the first entry that matches it. */
const KINDS: readonly (readonly [pattern: RegExp, name: string, remedy: string])[] = [
  [/[\u00a0\u2007\u202f]/, 'a no-break space', SPACE],
  [/\p{Zs}/u, 'a typographic space', SPACE],
  [/[\u0085\u2028\u2029]/, 'a Unicode line break', 'replace it with a normal line break'],
  [/\r/, 'a carriage return without a line feed', 'use LF or CRLF line endings'],
  [/\u200b/, 'an invisible zero-width space', 'delete it'],
  [/\ufeff/, 'an invisible byte order mark', 'delete it'],
  [/\u00ad/, 'an invisible soft hyphen', 'delete it'],
  [/\p{Cc}/u, 'an invisible control character', 'delete it'],
  [/[\p{Cf}\p{Default_Ignorable_Code_Point}]/u, 'an invisible character', 'delete it'],
  [/\u2013/, 'an en dash', 'type - or -- if you meant that'],
  [/[\u2010-\u2015\u2212]/, 'a typographic dash', 'type - or -- if you meant that'],
  [/\u2022/, 'a bullet', 'type - if you meant a list item'],
  [/[\u00b4\u2018-\u201b\u2032]/, 'a typographic quote', "type ' if you meant that"],
  [/[\u201c-\u201f\u2033]/, 'a typographic quote', 'type " if you meant that'],
  [/[\uff01-\uff5e]/, 'a full-width character', 'type its ASCII form'],
  [/\ufffd/, 'the replacement character', 'the text was damaged by a wrong encoding, so type it again'],
  [/\p{sc=Cyrillic}/u, 'a Cyrillic letter', 'type the Latin letter if you meant that'],
  [/\p{sc=Greek}/u, 'a Greek letter', 'type the Latin letter if you meant that'],
];

/** The start of a YAML or JSON line up to its value: indentation, list markers, a key and its colon. */
const BEFORE_VALUE = /^[ \t{[-]*(?:"?[\w.-]+"?(?::[ \t]*)?)?/;
const MAX_HINTS = 5;

type Found = { readonly index: number; readonly hint: string };

function* confusablesIn(text: string): Generator<Found> {
  const seen = new Set<string>();
  for (const { 0: character, index } of text.matchAll(CONFUSABLE)) {
    if (seen.has(character)) continue;
    if (seen.add(character).size > MAX_HINTS) return;
    const [, name = 'a look-alike of an ASCII character', remedy = 'type the ASCII character if you meant that'] =
      KINDS.find(([pattern]) => pattern.test(character)) ?? [];
    const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
    yield { index, hint: `U+${code} (${name}); ${remedy}` };
  }
}

/** Names the invisible and look-alike characters in a string, and says how to fix each. */
export function describeConfusables(text: string): readonly string[] {
  return [...confusablesIn(text)].map(({ hint }) => hint);
}

/**
 * Locates invisible and look-alike characters that may have caused a file's errors. They are legal in values, so a
 * character is reported only if it is on the line of an error or where syntax is expected.
 */
export function locateConfusables(file: string, text: string, errors: readonly DefinitionFault[]): DefinitionFault[] {
  const errorLines = new Set(errors.map(({ line }) => line));
  const hints: DefinitionFault[] = [];
  const lines = text.split('\n');
  for (const [lineIndex, content] of lines.entries()) {
    if (hints.length >= MAX_HINTS) break;
    const line = lineIndex + 1;
    const valueIndex = BEFORE_VALUE.exec(content)?.[0].length ?? 0;
    for (const { index, hint } of confusablesIn(content)) {
      if (!errorLines.has(line) && index > valueIndex) break;
      hints.push({ file, line, column: index + 1, field: '', message: `this line contains ${hint}` });
    }
  }
  return hints.slice(0, MAX_HINTS);
}

/** Control characters except tab and line feed, line separators, and the characters that reorder text. */
const CONTROL_CHARACTERS = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;

/**
 * Makes a string safe for a terminal by writing its control characters as `\u001b`. CRLF becomes LF.
 * JSON uses the same notation, so a JSON document keeps its value.
 */
export function escapeControlCharacters(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(CONTROL_CHARACTERS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
