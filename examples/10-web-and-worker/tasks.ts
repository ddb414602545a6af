// Both processes import this module, so they agree on the task's name, types and options.
import { defineTask } from 'orrery/client';
import { z } from 'zod';

export const countWords = defineTask('count-words', {
  schema: z.object({ text: z.string().min(1) }),
  retry: { maxAttempts: 3 },
}).returns<{ words: number }>();

export const connection = {
  url: process.env['ORRERY_URL'] ?? 'http://127.0.0.1:7200',
  token: process.env['ORRERY_TOKEN'],
};
