// A fake lock service. The lock expires after 400 ms, and each holder gets a higher token.
import express from 'express';

let token = 0;
let expiresAtMs = 0;

express()
  .post('/lock', (_request, response) => {
    if (performance.now() < expiresAtMs) return response.sendStatus(409);
    expiresAtMs = performance.now() + 400;
    response.json(++token);
  })
  .delete('/lock/:token', ({ params }, response) => {
    if (Number(params.token) === token) expiresAtMs = 0;
    response.json('released');
  })
  .listen(80);
