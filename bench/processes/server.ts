// The server of the benchmark. It counts the reservations of each item, and copies them to BACKUP if that is set.
import express from 'express';

const backup = process.env['BACKUP'];
const reserved = new Map<string, number>();

express()
  .use(express.json())
  .post('/items/:item/reservations', async (request, response) => {
    const { item } = request.params;
    const total = (reserved.get(item) ?? 0) + (request.body as { count: number }).count;
    reserved.set(item, total);
    if (backup !== undefined)
      await (await fetch(`http://${backup}/backups/${item}/${total}`, { method: 'PUT' })).text();
    response.status(201).json({ item, total });
  })
  .put('/backups/:item/:total', ({ params }, response) => {
    reserved.set(params.item, Number(params.total));
    response.sendStatus(200);
  })
  .listen(80);
