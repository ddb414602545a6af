/** A published application or an official starter. Its test is `tests/NAME.test.mjs`. */
export interface Application {
  readonly name: string;
  /** Shell commands that turn an empty folder into the installed project. */
  readonly install: readonly string[];
}

/** Bun's installer needs much less CPU time than npm for large applications. They still run on Node. */
const BUN_INSTALL = 'npx --ignore-scripts=false bun@1.3.14 install --ignore-scripts';

function published(name: string, packages: string, installer = BUN_INSTALL): Application {
  return { name, install: ['echo {} > package.json', `${installer} ${packages}`] };
}

/** Unpacks a project that is a folder of a package's tarball. */
function unpack(spec: string, folder: string): string {
  return `tar xzf "$(npm pack --silent ${spec})" --strip-components ${folder.split('/').length} ${folder} && rm ./*.tgz`;
}

export const APPLICATIONS: readonly Application[] = [
  published('json-server', 'json-server@0.17.4', 'npm install'),
  published('postgraphile', 'postgraphile@4.14.1', 'npm install'),
  published('node-red', 'node-red@4.1.0', 'npm install'),
  {
    name: 'prisma',
    install: [
      'npx create-prisma@0.7.1 --name . --template hono --provider postgresql --package-manager npm --schema-preset basic ' +
        '--database-url postgres://postgres@localhost/postgres --yes --no-install --no-generate --no-prisma-postgres',
      'npm install prisma@7.8.0 @prisma/client@7.8.0 @prisma/adapter-pg@7.8.0 hono@4.12.27 @hono/node-server@2.0.6',
      // Generating a client does not need the schema engine, which Prisma would download from its own host.
      'PRISMA_SCHEMA_ENGINE_BINARY=/bin/false npx prisma generate',
    ],
  },

  {
    name: 'adonis',
    install: [
      'npx create-adonis-ts-app@4.2.7 . --boilerplate=api --name=app --no-eslint --no-prettier --no-encore',
      'npm install @adonisjs/core@5.9.0 @adonisjs/redis@7.3.4',
      'node ace configure @adonisjs/redis',
      // The starter has no route that stores anything, so one is added in a new file.
      'node ace make:prldfile visits --environment=web',
      `echo "import Redis from '@ioc:Adonis/Addons/Redis'; import Route from '@ioc:Adonis/Core/Route';
        Route.post('/visits', async () => ({ visits: await Redis.incr('visits') }))" > start/visits.ts`,
    ],
  },
  {
    name: 'vendure',
    install: [
      'echo {} > package.json',
      `${BUN_INSTALL} @vendure/core@3.4.0 @as-integrations/express5@1.1.2 pg@8.23.1`,
      // bcrypt 5 would download its addon from GitHub.
      `npm rebuild bcrypt --ignore-scripts=false --build-from-source --nodedir="$(node -p 'path.join(process.execPath, "../..")')"`,
    ],
  },
  published('tiddlywiki', 'tiddlywiki@5.3.8'),
  {
    name: 'strapi',
    install: [
      unpack('create-strapi-app@5.55.0', 'package/templates/vanilla-js'),
      'cp .env.example .env',
      `${BUN_INSTALL} @strapi/strapi@5.54.0 @strapi/plugin-users-permissions@5.54.0 pg@8.23.1`,
    ],
  },

  published('platformatic', '@platformatic/db@2.61.0'),
  published('verdaccio', 'verdaccio@6.8.0'),
  { name: 'loopback', install: [unpack('@loopback/example-todo@6.0.0', 'package'), `${BUN_INSTALL} --omit=dev`] },
  published('parse-server', 'parse-server@8.2.0'),
];
