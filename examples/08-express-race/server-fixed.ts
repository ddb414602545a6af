import { appendFile } from 'node:fs/promises';
import express from 'express';

const app = express();
const booked = new Set();

app.post('/seats/:seat', async (request, response) => {
  const { seat } = request.params;
  if (booked.has(seat)) return response.sendStatus(409);
  booked.add(seat); // No await separates this from the check, so no other request can run in between.
  try {
    await appendFile('bookings.log', `${seat}\n`);
  } catch (error) {
    booked.delete(seat);
    throw error;
  }
  response.sendStatus(201);
});

app.listen(3000);
