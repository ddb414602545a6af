import type { DeclaredTest } from '../../../../sim/loading/declared-tests.js';
import type { OperationsTest } from '../../../../sim/loading/operations-test.js';
import { TEST_LIST } from '../../../../sim/loading/test-file.js';
import type { OperationsDefinition } from '../../../../sim/races/operations/definition.js';

export async function loadOperations({ place, url }: OperationsTest): Promise<OperationsDefinition> {
  process.setSourceMapsEnabled(true);
  const { [TEST_LIST]: tests } = (await import(url)) as { readonly [TEST_LIST]: readonly DeclaredTest[] };
  return tests.find(({ test, index }) => test === place.test && index === place.index)
    ?.withOperations as OperationsDefinition;
}
