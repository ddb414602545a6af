// Rewrites an ES module as the body of a function, which each process calls to get its own instance of the module.
// Node can instantiate a module only once, except through `vm.SourceTextModule`, which needs a command-line flag.
import type { AnyNode, ExportDefaultDeclaration, Identifier, ImportDeclaration, Literal, Program } from 'acorn';
import { boundNames, forEachChild, type Edits } from './edits.js';
import { instrument, SCOPE } from './instrument.js';
import type { SiteCollector } from './source-places.js';

/** Stands for `* as name` in place of an export's name. */
export const NAMESPACE = '*';

export interface ModuleRequest {
  readonly specifier: string;
  /** The exports that the statement imports. The module's link function receives their values in this order. */
  readonly imported: readonly string[];
  /** The variable that holds each of those exports. */
  readonly variables: readonly string[];
  /** Such as `{ type: 'json' }`. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Pairs of the name under which this module exports a value, and its name in the other module. */
  readonly reexported: readonly (readonly [name: string, source: string])[];
  /** Whether the statement is `export * from`. */
  readonly reexportsAll: boolean;
}

/** The exports that a module defines itself. A lexical variable cannot be read before its declaration has run. */
export type LocalExports = ReadonlyMap<string, { readonly variable: string; readonly isLexical: boolean }>;

const DEFAULT_VARIABLE = '$orreryDefault';
const GAP = String.raw`(?:\s|/\*[^]*?\*/|//.*)*`;
const EXPORT_DEFAULT = new RegExp(`^export${GAP}default`);
const FUNCTION_KEYWORDS = new RegExp(`^(?:async${GAP})?function(?:${GAP}\\*)?`);

/**
 * Imports become local variables, which the loader assigns through one link function per request. Exports become
 * getters. The loader links again whenever an exported variable changes, which keeps the bindings live.
 */
export function rewriteEsModule(
  program: Program,
  edits: Edits,
  sites: SiteCollector | undefined,
): { readonly body: string; readonly requests: readonly ModuleRequest[]; readonly localExports: LocalExports } {
  const requests: ModuleRequest[] = [];
  const exports = new Map<string, string>();
  for (const statement of program.body) {
    const request = requestOf(statement);
    if (request !== undefined) {
      requests.push(request);
      edits.replace(statement.start, statement.end, ';');
    } else if (statement.type === 'ExportDefaultDeclaration') {
      exports.set('default', rewriteDefault(statement, edits));
    } else if (statement.type === 'ExportNamedDeclaration') {
      const { declaration, specifiers } = statement;
      for (const name of boundNames(declaration)) exports.set(name, name);
      for (const { exported, local } of specifiers) exports.set(nameOf(exported), nameOf(local));
      edits.replace(statement.start, declaration?.start ?? statement.end, ';');
    }
  }
  const variables = requests.map((request) => request.variables);
  const exported = new Set(exports.values());
  instrument(program, edits, sites, exported, new Set(sites && unshadowed(program, variables.flat())));
  for (const statement of program.body) {
    const declaration = 'declaration' in statement ? statement.declaration : statement;
    const isDefault = statement.type === 'ExportDefaultDeclaration';
    if (isDefault || boundNames(declaration).some((name) => exported.has(name)))
      edits.append(statement.end, `;${SCOPE}.module.changed();`);
  }
  const declarations = variables.flat().map((name) => `let ${name};`);
  const getters = [...exports].map(([name, variable]) => `[${JSON.stringify(name)},()=>${variable}]`);
  const links = variables.map((names) => `(${SCOPE})=>{[${names.join()}]=${SCOPE}}`);
  const start = `${declarations.join('')}if(${SCOPE}.module.start([${getters.join()}],[${links.join()}]))await ${SCOPE}.module.imports;`;
  // The function runs synchronously unless the module or one of its imports has a top-level await.
  const body = `return async function(){'use strict';try{${start}${edits.apply()}\n;${SCOPE}.module.finish()}catch(error){${SCOPE}.module.fail(error)}}`;
  return { body, ...splitExports(program, requests, exports) };
}

/** An exported variable that holds an import is a re-export. */
function splitExports(
  program: Program,
  requests: readonly ModuleRequest[],
  exports: ReadonlyMap<string, string>,
): { readonly requests: readonly ModuleRequest[]; readonly localExports: LocalExports } {
  const lexical = new Set(program.body.flatMap(lexicalNames));
  const localExports = new Map(
    [...exports].map(([name, variable]) => [name, { variable, isLexical: lexical.has(variable) }]),
  );
  const completed = requests.map((request) => ({ ...request, reexported: [...request.reexported] }));
  const imports = new Map(
    completed.flatMap(({ variables, imported, reexported }) =>
      variables.map((variable, index) => [variable, { source: imported[index]!, reexported }]),
    ),
  );
  for (const [name, variable] of exports) {
    const found = imports.get(variable);
    if (found === undefined) continue;
    found.reexported.push([name, found.source]);
    localExports.delete(name);
  }
  return { requests: completed, localExports };
}

function lexicalNames(statement: AnyNode): readonly string[] {
  const node = 'declaration' in statement ? statement.declaration : statement;
  if (node?.type === 'FunctionDeclaration' || (node?.type === 'VariableDeclaration' && node.kind === 'var')) return [];
  if (statement.type !== 'ExportDefaultDeclaration') return boundNames(node);
  return node?.type === 'ClassDeclaration' && node.id ? boundNames(node) : [DEFAULT_VARIABLE];
}

/** The imported names that no inner scope declares again. */
function unshadowed(program: Program, names: readonly string[]): readonly string[] {
  const declared = new Set<string>();
  const visit = (node: AnyNode): void => {
    const patterns = [
      'id' in node ? node.id : null,
      'param' in node ? node.param : null,
      ...('params' in node ? node.params : []),
    ];
    for (const name of patterns.flatMap(boundNames)) declared.add(name);
    forEachChild(node, visit);
  };
  visit(program);
  return names.filter((name) => !declared.has(name));
}

function requestOf(statement: AnyNode): ModuleRequest | undefined {
  const given = 'attributes' in statement ? statement.attributes : [];
  const attributes = Object.fromEntries(given.map(({ key, value }) => [nameOf(key), nameOf(value)]));
  const nothing = { attributes, variables: [], imported: [], reexported: [], reexportsAll: false };
  switch (statement.type) {
    case 'ImportDeclaration':
      return {
        ...nothing,
        specifier: nameOf(statement.source),
        imported: statement.specifiers.map(importedName),
        variables: statement.specifiers.map(({ local }) => local.name),
      };
    case 'ExportAllDeclaration': {
      const { source, exported } = statement;
      const request = { ...nothing, specifier: nameOf(source) };
      return exported
        ? { ...request, reexported: [[nameOf(exported), NAMESPACE]] }
        : { ...request, reexportsAll: true };
    }
    case 'ExportNamedDeclaration': {
      if (!statement.source) return undefined;
      const reexported = statement.specifiers.map(({ exported, local }) => [nameOf(exported), nameOf(local)] as const);
      return { ...nothing, specifier: nameOf(statement.source), reexported };
    }
    default:
      return undefined;
  }
}

function importedName(specifier: ImportDeclaration['specifiers'][number]): string {
  if (specifier.type === 'ImportSpecifier') return nameOf(specifier.imported);
  return specifier.type === 'ImportDefaultSpecifier' ? 'default' : NAMESPACE;
}

/** Returns the variable that holds the default export. */
function rewriteDefault({ start, declaration }: ExportDefaultDeclaration, edits: Edits): string {
  const keywordsEnd = start + EXPORT_DEFAULT.exec(edits.source.slice(start, declaration.start))![0].length;
  const isDeclaration = declaration.type === 'FunctionDeclaration' || declaration.type === 'ClassDeclaration';
  if (isDeclaration && declaration.id) {
    edits.replace(start, keywordsEnd, ';');
    return declaration.id.name;
  }
  if (declaration.type === 'FunctionDeclaration') {
    // It stays a declaration, because a module in an import cycle may call it before this module has run.
    edits.replace(start, keywordsEnd, ';');
    const keywords = FUNCTION_KEYWORDS.exec(edits.source.slice(declaration.start, declaration.body.start))![0];
    edits.append(declaration.start + keywords.length, ` ${DEFAULT_VARIABLE}`);
  } else {
    edits.replace(start, keywordsEnd, `;const ${DEFAULT_VARIABLE}=`);
  }
  return DEFAULT_VARIABLE;
}

function nameOf(node: Identifier | Literal): string {
  return node.type === 'Identifier' ? node.name : String(node.value);
}
