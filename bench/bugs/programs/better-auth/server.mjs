import { createServer } from 'node:http';
import { betterAuth } from 'better-auth';
import { toNodeHandler } from 'better-auth/node';
import { options } from './options.mjs';

const handle = toNodeHandler(betterAuth(options));
createServer((request, response) => handle(request, response).catch(() => response.destroy())).listen(80);
