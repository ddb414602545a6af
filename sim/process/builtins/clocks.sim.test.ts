import { expect, test } from 'vitest';
import { simulateProgram } from '../simulate.fixture.js';

test('Temporal reads the clock and the time zone of the node, also in a vm context', async () => {
  const program = `import vm from 'node:vm';
    await new Promise((resolve) => setTimeout(resolve, 5_000));
    const code = \`[
      Temporal.Now.instant().epochMilliseconds === Date.now(),
      Temporal.Now.instant() instanceof Temporal.Instant,
      Temporal.Now.timeZoneId(),
      Temporal.Now.plainTimeISO().hour === new Date().getHours(),
      Temporal.Now.plainDateTimeISO('UTC').hour === new Date().getUTCHours(),
    ].join()\`;
    console.log(eval(code));
    console.log(vm.runInNewContext(code));`;
  const { lines } = await simulateProgram(program, { env: { TZ: 'Asia/Tokyo' } });
  expect(lines).toEqual(['true,true,Asia/Tokyo,true,true', 'true,true,Asia/Tokyo,true,true']);
});

test('a version 7 UUID has the time of the node, and repeats with the seed', async () => {
  const program = `import { randomUUIDv7 } from 'node:crypto';
    const id = randomUUIDv7();
    console.log(parseInt(id.replace('-', '').slice(0, 12), 16) === Date.now());
    console.log(id);`;
  const { lines } = await simulateProgram(program);
  expect(lines).toEqual(['true', expect.stringMatching(/^\w{8}-\w{4}-7\w{3}-[89ab]\w{3}-\w{12}$/)]);
  expect((await simulateProgram(program)).lines).toEqual(lines);
});
