/** Thrown when a history cannot be parsed. The message gives the file, the line and what was expected. */
export class HistoryError extends Error {
  /** @param line 1-based. As in `Operation.line`, 0 means that there is no line to name. */
  constructor(file: string, line: number, message: string) {
    super(line > 0 ? `${file}:${line}: ${message}` : `${file}: ${message}`);
    this.name = 'HistoryError';
  }
}
