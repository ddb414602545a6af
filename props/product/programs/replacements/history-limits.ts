// Replaces service/config/history-limits.ts. An hour of history lasts a minute, because even an idle hour is slow to simulate.
import * as usual from '../../../../service/config/history-limits.js';

const SPEED = 60;

export const storeLimitsOf: typeof usual.storeLimitsOf = (config) => {
  const limits = usual.storeLimitsOf(config);
  return { ...limits, retentionMs: limits.retentionMs / SPEED };
};

export const archiveLimitsOf: typeof usual.archiveLimitsOf = (config) => {
  const limits = usual.archiveLimitsOf(config);
  return { ...limits, successMs: limits.successMs / SPEED, failureMs: limits.failureMs / SPEED };
};
