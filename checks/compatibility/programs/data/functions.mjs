export const double = (input) => 2 * input;
export const told = (input, { taskId, executionId, attempt, idempotencyKey, fencingToken, sinkUrl, signal }) => ({
  input,
  taskId,
  executionId,
  attempt,
  has: [typeof idempotencyKey, typeof fencingToken, typeof sinkUrl, signal instanceof AbortSignal],
});
