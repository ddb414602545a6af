/** A new cluster has raised its version after this long. */
export const SETTLE_MS = 2_500;

/** Makes `count` calls, with `callers` of them in flight. */
export async function concurrently(
  callers: number,
  count: number,
  call: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
}
