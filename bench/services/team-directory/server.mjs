// A staff directory that lists the members of each team.
import { db, first, isFixed, listen, redis, route, transaction } from '../platform.mjs';

async function rosterKey(team) {
  if (!isFixed) return `roster:${team}`;
  const { revision } = await first(db, 'SELECT revision FROM teams WHERE name = $1', [team]);
  return `roster:${team}:${revision}`;
}

route('POST', '/teams/:team/members', async ({ params: { team }, body }) => {
  await transaction(async (client) => {
    await client.query('INSERT INTO team_members VALUES ($1, $2)', [team, body.person]);
    if (isFixed) await client.query('UPDATE teams SET revision = revision + 1 WHERE name = $1', [team]);
    else await redis.del(await rosterKey(team));
    await client.query('INSERT INTO notices (user_id, body) SELECT id, $2 FROM users WHERE name = $1', [
      body.person,
      `You joined ${team}.`,
    ]);
  });
});

route('GET', '/teams/:team/members', async ({ params: { team } }) => {
  const key = await rosterKey(team);
  const cached = await redis.get(key);
  if (cached) return JSON.parse(cached);
  const { rows } = await db.query('SELECT person FROM team_members WHERE team = $1 ORDER BY person', [team]);
  const people = rows.map(({ person }) => person);
  await redis.set(key, JSON.stringify(people), 'EX', 3600);
  return people;
});

listen();
