import { t, type Infer } from '../../runtime/schema.js';

/** Which workers may be given a task. All that it says must hold. */
export const routeType = t.object({
  /** The worker has all these labels, each `name` or `name=value`. */
  labels: t.optional(t.array(t.string)),
  /** The worker is that of this node. */
  node: t.optional(t.string),
  /** The worker owns this key, by consistent hashing among those that fit otherwise. */
  shard: t.optional(t.string),
});
export type Route = Infer<typeof routeType>;
