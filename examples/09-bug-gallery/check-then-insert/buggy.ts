import express from 'express';
import { transaction } from '../postgres.js';

express()
  .post('/rooms/:room/:guest', async ({ params: { room, guest } }, response) => {
    const holder = await transaction(async (client) => {
      // Bug: FOR UPDATE locks the rows that it finds. If there are none, two requests can both go on to insert.
      const { rows } = await client.query('SELECT guest FROM bookings WHERE room = $1 FOR UPDATE', [room]);
      if (rows.length > 0) return rows[0].guest;
      await client.query('INSERT INTO bookings VALUES ($1, $2)', [room, guest]);
      return guest;
    });
    response.json(holder);
  })
  .listen(80);
