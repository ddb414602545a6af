// The server of the benchmark. It counts the reservations of each item.
import express from 'express';

const reserved = new Map<string, number>();

express()
  .use(express.json())
  .post('/items/:item/reservations', (request, response) => {
    const { item } = request.params;
    const total = (reserved.get(item) ?? 0) + (request.body as { count: number }).count;
    reserved.set(item, total);
    response.status(201).json({ item, total });
  })
  .listen(80);
