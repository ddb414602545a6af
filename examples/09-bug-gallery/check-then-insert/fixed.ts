import express from 'express';
import { transaction } from '../postgres.js';

express()
  .post('/rooms/:room/:guest', async ({ params: { room, guest } }, response) => {
    const holder = await transaction(async (client) => {
      // Fix: lock a row that exists. A unique index on the room would also work.
      await client.query('SELECT FROM rooms WHERE id = $1 FOR UPDATE', [room]);
      const { rows } = await client.query('SELECT guest FROM bookings WHERE room = $1', [room]);
      if (rows.length > 0) return rows[0].guest;
      await client.query('INSERT INTO bookings VALUES ($1, $2)', [room, guest]);
      return guest;
    });
    response.json(holder);
  })
  .listen(80);
