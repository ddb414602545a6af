// A build service. Runners report the results of steps, and users can cancel a pipeline.
import { first, HttpError, isFixed, listen, requirePremiumPlan, route, transaction } from '../platform.mjs';

route('POST', '/pipelines', ({ body }) =>
  transaction(async (client) => {
    const pipeline = await first(client, 'INSERT INTO pipelines (branch) VALUES ($1) RETURNING id', [body.branch]);
    await client.query('INSERT INTO steps (pipeline_id, name) SELECT $1, unnest($2::text[])', [
      pipeline.id,
      body.steps,
    ]);
    return pipeline;
  }),
);

route('POST', '/pipelines/:id/cancel', ({ params: { id } }) =>
  transaction(async (client) => {
    const lock = isFixed ? 'FOR NO KEY UPDATE' : 'FOR UPDATE';
    const pipeline = await first(client, `SELECT state FROM pipelines WHERE id = $1 ${lock}`, [id]);
    if (pipeline?.state !== 'running') throw new HttpError(409, 'The pipeline is not running.');
    await client.query("UPDATE steps SET state = 'cancelled' WHERE pipeline_id = $1 AND state = 'running'", [id]);
    await client.query("UPDATE pipelines SET state = 'cancelled' WHERE id = $1", [id]);
  }),
);

route('POST', '/pipelines/:id/steps/:name/result', async ({ user, params: { id, name }, body }) => {
  await requirePremiumPlan(user);
  await transaction(async (client) => {
    const { rowCount } = await client.query(
      "UPDATE steps SET state = 'passed' WHERE pipeline_id = $1 AND name = $2 AND state = 'running'",
      [id, name],
    );
    if (rowCount === 0) throw new HttpError(409, 'The step is not running.');
    await client.query('INSERT INTO artifacts (pipeline_id, file) VALUES ($1, $2)', [id, body.file]);
  });
});

listen();
