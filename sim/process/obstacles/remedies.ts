import { onHost } from '../globals.js';
import { manifestOf, packageNameOf } from '../modules/packages.js';
import { replacementRemedy } from '../modules/replaced-modules.js';

const FRAMEWORK =
  /^@?(adonisjs|apollo|directus|express|fastify|feathersjs|hapi|hono|keystone-6|knex|koa|loopback|medusajs|mikro-orm|nestjs|next|nuxt|payload|payloadcms|poppinss|prisma|remix-run|sails|sequelize|strapi|sveltejs|typeorm|vendure)(\/|$)/;

/** Says how to do without a package's feature. */
export function featureRemedy(name: string): string {
  return `configure ${name} not to need it, or use replaceModules to replace your own module that uses this feature`;
}

/** Says how to do without the package of a file. Faking a framework or the application would leave nothing to test. */
export function packageRemedy(file: string, mainFile: string): string {
  const name = packageNameOf(file)!;
  const { description, keywords } = onHost(() => manifestOf(file));
  const isFramework = FRAMEWORK.test(name) || /\b(framework|cms)\b/i.test(String([description, keywords]));
  return isFramework || name === packageNameOf(mainFile) ? featureRemedy(name) : replacementRemedy(name);
}
