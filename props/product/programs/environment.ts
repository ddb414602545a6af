// The values that all processes of a seed share: the generated application, and the token and ports that they use.
import { required } from '../../required.js';
import type { Application } from '../application/application.js';

export const application = JSON.parse(required(process.env['APPLICATION'], 'APPLICATION')) as Application;
export const TOKEN = '0123456789abcdef'.repeat(4);
export const API_PORT = 7200;
/** The port on which a host takes the user's calls. */
export const CALL_PORT = 9000;
/** The ports on which exercises receive the requests of HTTP tasks. */
export const TARGET_PORTS = [8001, 8002] as const;
