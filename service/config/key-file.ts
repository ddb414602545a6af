import { z } from 'zod';

/** The path of a private key. A pasted key is rejected, because it would be logged as the name of a missing file. */
export const keyFile = z.string().refine((text) => !text.includes('-----BEGIN'), {
  error: 'contains the key itself; save the key in a file that only the node can read, and put its path here',
});
