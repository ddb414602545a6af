// Regenerates props/frozen-fingerprints.json.
import { writeFileSync } from 'node:fs';
import { loadBuiltInScenarios } from '../props/built-in-scenarios.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { frozenFingerprints } from '../props/frozen-fingerprints.js';

const FILE = 'props/frozen-fingerprints.json';

const calendar = createCalendar();
const fingerprints = frozenFingerprints(await loadBuiltInScenarios(), calendar);
const document = { zoneData: calendar.zoneDataVersion, fingerprints };
writeFileSync(FILE, `${JSON.stringify(document, null, 2)}\n`);
console.log(`Wrote ${FILE}. If it changed, explain why in the commit message.`);
