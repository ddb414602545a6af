// A fake service whose export takes three seconds. It reports the progress in percent.
import express from 'express';

express()
  .get('/progress', (_request, response) => response.json(Math.min(100, performance.now() / 30)))
  .listen(80);
