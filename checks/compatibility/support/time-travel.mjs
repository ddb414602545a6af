import { inKit } from './files.mjs';

/** The environment of a Node process whose clock shows `time` now, and runs on from there. */
export function clockAt(time) {
  const ownShiftMs = Number(process.env.COMPAT_SHIFT_MS ?? 0);
  return {
    COMPAT_SHIFT_MS: String(Date.parse(time) - Date.now() + ownShiftMs),
    NODE_OPTIONS: `--require ${JSON.stringify(inKit('support/clock.cjs'))}`,
    TZ: 'UTC',
  };
}
