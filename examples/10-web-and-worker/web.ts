import type { AddressInfo } from 'node:net';
import express from 'express';
import { Client, TaskRejected } from 'orrery/client';
import { connection, countWords } from './tasks.js';

const client = new Client(connection);
const count = client.task(countWords);
const app = express().use(express.json());

app.post('/counts', async (request, response) => {
  try {
    const run = await count.submit(request.body as { text: string });
    response.status(202).json({ id: run.id });
  } catch (error) {
    if (!(error instanceof TaskRejected)) throw error;
    response.status(400).json({ error: error.message });
  }
});

app.get('/counts/:id', async (request, response) => {
  const run = client.run(request.params.id);
  const state = await run.state();
  if (state === undefined) response.status(404).json({ error: 'no such count' });
  else response.json({ state, ...(state === 'SUCCEEDED' && { result: await run.result() }) });
});

const server = app.listen(Number(process.env['PORT'] ?? 3000), '127.0.0.1', (error) => {
  if (error !== undefined) throw error;
  console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => server.close());
