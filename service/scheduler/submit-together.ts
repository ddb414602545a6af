/** Fewer than a connection of the command line may have under way. */
const AT_ONCE = 50;

/**
 * Submits tasks so many at a time, since each waits for the disks of a majority. Resolves with what became of them, in their
 * order.
 */
export async function submitTogether<Task, T>(
  tasks: readonly Task[],
  submit: (task: Task) => Promise<T>,
): Promise<readonly T[]> {
  const results: T[] = [];
  for (let begun = 0; begun < tasks.length; begun += AT_ONCE) {
    results.push(...(await Promise.all(tasks.slice(begun, begun + AT_ONCE).map(submit))));
  }
  return results;
}
