// Stands in for a payment provider. Orrery records the requests that it receives.
import { createServer } from 'node:http';

createServer((_request, response) => response.end()).listen(80);
