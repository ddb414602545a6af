import { tunableCount } from '../../runtime/node/requests/tunable.js';

/** The number of concurrent requests. It is below the limit for one control connection. */
const BATCH_SIZE = tunableCount(50);

/** Maps items in concurrent batches, because each request waits for a quorum. Results keep the input order. */
export async function mapInBatches<Subject, Result>(
  subjects: readonly Subject[],
  ask: (subject: Subject) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let start = 0; start < subjects.length; start += BATCH_SIZE) {
    results.push(...(await Promise.all(subjects.slice(start, start + BATCH_SIZE).map(ask))));
  }
  return results;
}
