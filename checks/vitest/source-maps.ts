// Loading a user's module enables source maps for the whole process, which slows down imports and changes stack traces.
// Test files share a process, so each file restores the setting.
import { afterAll } from 'vitest';

const { sourceMapsEnabled } = process;
afterAll(() => process.setSourceMapsEnabled(sourceMapsEnabled));
