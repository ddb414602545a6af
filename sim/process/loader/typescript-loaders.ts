// The simulator compiles TypeScript itself, so a program that registers a loader gets a substitute.
import { fileURLToPath } from 'node:url';
import type { Process } from '../process.js';
import type { CommonJs } from './module-class.js';
import { packageNameOf } from '../modules/packages.js';

const LOADER =
  /(?:^|[\\/]node_modules[\\/])(tsx|ts-node|ts-node-maintained|esbuild-register|@swc-node[\\/]register|@swc[\\/]register|@poppinss[\\/]ts-exec)(?:$|[\\/](?!.*node_modules))/;

/** Whether a specifier, a path or a URL belongs to a package that compiles TypeScript on demand. */
export function isTypeScriptLoader(name: string): boolean {
  return LOADER.test(name);
}

/** Leaves the marks by which tools such as knex and @fastify/autoload decide to load `.ts` files. */
export function registerTypeScript(process: Process, { Module }: CommonJs): object {
  for (const extension of ['.ts', '.tsx']) Module._extensions[extension] ??= Module._extensions['.js'];
  // ts-node returns a service, and tsx a function that removes its hooks.
  const service = Object.assign(() => undefined, { enabled: () => true, unregister() {}, options: {} });
  return (process.builtin<Record<symbol, object>>('process')[Symbol.for('ts-node.register.instance')] ??= service);
}

export function loaderExports(
  process: Process,
  commonJs: CommonJs,
  file: string,
  load: (specifier: string, parentFile: string) => Promise<object>,
): object {
  const name = packageNameOf(file);
  if (file === commonJs.mainFile)
    process.refuse(`the command line of ${name}`, 'use your TypeScript file as the main module', false);
  const service = registerTypeScript(process, commonJs);
  return {
    register: () => service,
    create: () => process.refuse(`create() of ${name}`, 'import the TypeScript file instead', false),
    require: (specifier: string, parent: string | URL): unknown => commonJs.createRequire(parent)(specifier),
    tsImport(specifier: string, options: string | { readonly parentURL: string }): Promise<object> {
      const parent = typeof options === 'string' ? options : options.parentURL;
      return load(specifier, parent.startsWith('file:') ? fileURLToPath(parent) : parent);
    },
  };
}
