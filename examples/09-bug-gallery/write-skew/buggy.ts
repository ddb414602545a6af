import express from 'express';
import { transaction } from '../postgres.js';

express()
  .post('/leave/:doctor', async ({ params: { doctor } }, response) => {
    const mayLeave = await transaction(async (client) => {
      // Bug: two requests update different rows, so REPEATABLE READ lets both commit.
      await client.query('SET TRANSACTION ISOLATION LEVEL REPEATABLE READ');
      const { rows } = await client.query('SELECT name FROM doctors WHERE on_call');
      if (rows.every(({ name }) => name === doctor)) return false;
      await client.query('UPDATE doctors SET on_call = false WHERE name = $1', [doctor]);
      return true;
    });
    response.json(mayLeave);
  })
  .listen(80);
