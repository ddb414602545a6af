import { Scheduler } from 'orrery/tasks';
import { connection, countWords } from './tasks.js';

const scheduler = new Scheduler({ ...connection, concurrency: 8 });
scheduler.handle(countWords, ({ text }) => ({ words: text.trim().split(/\s+/).length }));
await scheduler.start();

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void scheduler.close());
