import { appendFile } from 'node:fs/promises';
import express from 'express';

const app = express();
const booked = new Set();

app.post('/seats/:seat', async (request, response) => {
  const { seat } = request.params;
  if (booked.has(seat)) return response.sendStatus(409);
  await appendFile('bookings.log', `${seat}\n`);
  booked.add(seat);
  response.sendStatus(201);
});

app.listen(3000);
