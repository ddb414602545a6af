import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { transaction } from '../postgres.js';

express()
  .post('/transfers', async (_request, response) => {
    // Fix: all statements use one connection.
    await transaction(async (client) => {
      await client.query("UPDATE accounts SET balance = balance - 10 WHERE id = 'ann'");
      await sleep(20); // Checks the recipient.
      await client.query("UPDATE accounts SET balance = balance + 10 WHERE id = 'bob'");
    });
    response.json('done');
  })
  .listen(80);
