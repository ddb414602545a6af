/** A scenario or `RunSpec` is invalid. The message names the field and says how to fix it. */
export class InvalidRun extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'InvalidRun';
  }
}
