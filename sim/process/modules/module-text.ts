/** Decodes a module or a package.json as Node does. Unlike `readText`, Node knows only UTF-8, and replaces invalid bytes. */
export function moduleText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
