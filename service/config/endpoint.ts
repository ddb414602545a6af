import { z } from 'zod';
import { quoted } from '../parsing/secrets.js';
import { ENDPOINT_FORM, parseEndpoint } from './endpoint-text.js';

export const endpoint = z.string().transform((text, context) => {
  const parsed = parseEndpoint(text);
  if (parsed !== undefined) return parsed;
  context.addIssue({ code: 'custom', message: `expected ${ENDPOINT_FORM}, found ${quoted(text)}` });
  return z.NEVER;
});
