import { BadInputError } from '../artifact/bad-input.js';
import type { TestPlace } from '../process/inline-client/servers-scenario.js';
import type { OperationsDefinition } from '../races/operations/definition.js';
import type { DeclaredTest } from './declared-tests.js';
import { TEST_LIST } from './test-file.js';

/** A test with `operations`, in a form that any thread can load. */
export interface OperationsTest {
  readonly place: TestPlace;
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

export async function operationsOf({ place, url }: OperationsTest): Promise<OperationsDefinition> {
  process.setSourceMapsEnabled(true);
  const { [TEST_LIST]: tests } = (await import(url)) as { readonly [TEST_LIST]: readonly DeclaredTest[] };
  return tests.find(({ test, index }) => test === place.test && index === place.index)
    ?.withOperations as OperationsDefinition;
}
