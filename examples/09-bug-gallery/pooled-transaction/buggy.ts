import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { pool } from '../postgres.js';

express()
  .post('/transfers', async (_request, response) => {
    // Bug: each pool.query() can use a different connection, so these statements are not one transaction.
    await pool.query('BEGIN');
    await pool.query("UPDATE accounts SET balance = balance - 10 WHERE id = 'ann'");
    await sleep(20); // Checks the recipient.
    await pool.query("UPDATE accounts SET balance = balance + 10 WHERE id = 'bob'");
    await pool.query('COMMIT');
    response.json('done');
  })
  .listen(80);
