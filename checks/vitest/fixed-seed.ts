// In CI, property tests use a fixed seed, so a new failure points to a code change. Elsewhere the seed is random, which
// can uncover rare bugs.
import * as fc from 'fast-check';

if (process.env['CI'] !== undefined) fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: 20261218 });
