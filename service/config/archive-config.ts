import { z } from 'zod';
import { quoted } from '../parsing/secrets.js';

/** The `archive` setting. `history-limits.ts` has the defaults, because a node can run without loading zod. */
export const archiveSchema = z.strictObject({
  enabled: z.boolean().optional(),
  /** The folder of the SQLite database. */
  directory: z.string().min(1).optional(),
  /** A PostgreSQL connection URL. The archive then uses that database instead of SQLite. */
  url: z
    .string()
    .refine((text) => /^postgres(ql)?:\/\//.test(text), {
      error: ({ input }) => `${quoted(input)} is not a PostgreSQL URL; write it as postgresql://user@host/database`,
    })
    .optional(),
  successDays: z.int().min(1).max(3650).optional(),
  failureDays: z.int().min(1).max(3650).optional(),
  megabytes: z.int().min(1).max(10_000_000).optional(),
});
