/**
 * Keeps different values from being converted to the same string. For example, the EDN keyword `:a` and the EDN string
 * `"a"` would both become `a`. The value that appears first in the history gets `a`. The other value keeps its notation
 * from the file, with the colon or the quotes.
 */
export class DistinctStrings {
  /** Maps each string that is taken to its value, as written in the file. */
  private readonly owners = new Map<string, string>();

  /**
   * Returns the string that represents a value.
   * @param expected The string to use if no other value has it yet, such as `a`.
   * @param written The value as written in the file, such as `:a`.
   */
  stringFor(expected: string, written: string): string {
    let text = expected;
    for (;;) {
      const owner = this.owners.get(text);
      if (owner === written) return text;
      if (owner === undefined) {
        this.owners.set(text, written);
        return text;
      }
      // The string is taken. Try the notation from the file, and after that prepend apostrophes until one is free.
      text = text === expected && written !== expected ? written : `'${text}`;
    }
  }
}
