import { BadInputError } from '../artifact/bad-input.js';

/** A test with `operations`, in a form that any thread can load. */
export interface OperationsTest {
  readonly place: { readonly file: string; readonly test: string; readonly index: number };
  /** The URL of the bundle that lists the file's tests. */
  readonly url: string;
  readonly hash: string;
}

/** Thrown for a test that has no seeds to run. Only `orrery hunt` can go on with it. */
export class HasOperations extends BadInputError {
  constructor(
    path: string,
    readonly test: OperationsTest,
  ) {
    super(`${path}: the test "${test.place.test}" has operations instead of seeds; pass it alone to orrery hunt`);
  }
}
