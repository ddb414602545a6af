/** Stands for the environment variables wherever the name of a configuration file is expected. */
export const ENVIRONMENT = 'env:';

/** Either variable is enough, so that a missing one is an error, and does not start a cluster of one. */
export function hasNodeVariables(): boolean {
  return Boolean(process.env['ORRERY_NODE'] || process.env['ORRERY_CLUSTER']);
}
