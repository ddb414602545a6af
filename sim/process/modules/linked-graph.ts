import { basename, resolve } from 'node:path';
import type { CallGraph, Registration } from './call-graph.js';
import { ASSERTION, type Target } from './scope.js';

/** A target that means the same in every module. */
export type Key = number | string;
type Edges = Map<Key, Key[]>;
type KeyValue = readonly [key: Key, value: number];

export interface LoadedModule {
  readonly file: string;
  readonly firstSite: number;
  readonly graph: CallGraph;
}

/** Joins the call graphs of a process's modules. */
export class LinkedGraph {
  readonly registrations: (Omit<Registration, 'targets'> & { readonly keys: readonly Key[] })[] = [];
  /** The functions and names that lead to an assertion, and the awaits of those functions. */
  readonly asserting: ReadonlySet<Key>;
  /** From a name to the keys that it may stand for. */
  private readonly meanings: Edges = new Map();
  /** The reverse of `meanings`. */
  private readonly names: Edges = new Map();
  /** From a key to the functions and names that use it. */
  private readonly users: Edges = new Map();
  /** From an import to the name that it has in any module. */
  private readonly imports = new Map<string, string>();

  constructor(private readonly modules: readonly LoadedModule[]) {
    const namespaces: Edges = new Map();
    for (const { file, graph } of modules)
      for (const [name, specifier] of graph.namespaces) link(namespaces, pathOf(file, specifier), name);
    for (const module of modules) this.add(module, namespaces);
    // An import that is still undefined may come through `export *` or a path alias.
    for (const [key, name] of this.imports) if (!this.meanings.has(key)) this.define(key, name);
    this.asserting = new Set(spreadMax(this.users, [[ASSERTION, 0]]).keys());
  }

  /** For each key, the highest value of the asserting functions that it may stand for. */
  maxByKey(valueOf: (site: number, siteInModule: number) => number): ReadonlyMap<Key, number> {
    const values = this.modules.flatMap(({ firstSite, graph }) =>
      graph.functions
        .filter(({ site }) => this.asserting.has(firstSite + site))
        .map(({ site }): KeyValue => [firstSite + site, valueOf(firstSite + site, site)]),
    );
    return spreadMax(this.names, values);
  }

  /** For each function, the highest value of the keys that may stand for it. */
  maxByFunction(values: readonly KeyValue[]): ReadonlyMap<Key, number> {
    return spreadMax(this.meanings, values);
  }

  private add({ file, firstSite, graph }: LoadedModule, namespaces: Edges): void {
    const keyOf = (target: Target): Key => {
      if (typeof target === 'number') return firstSite + target;
      if (typeof target === 'string') return target.startsWith('{') ? `${target} of ${file}` : target;
      const [key, name] = exportKeys(target.name, pathOf(file, target.specifier));
      this.imports.set(key, name);
      return key;
    };
    for (const { site, uses, awaitSites } of graph.functions) {
      for (const target of uses) link(this.users, keyOf(target), firstSite + site);
      for (const wait of awaitSites) link(this.users, firstSite + site, firstSite + wait);
    }
    const path = pathOf(file, file);
    for (const [name, targets] of graph.names) {
      const isExport = typeof name === 'string' && !/^[.{]/.test(name);
      const keys = isExport ? [...exportKeys(name, path)] : [keyOf(name)];
      if (isExport) for (const namespace of namespaces.get(path) ?? []) keys.push(`${namespace}.${name}`);
      for (const target of targets.map(keyOf)) for (const key of keys) this.define(key, target);
    }
    for (const { site, kind, targets } of graph.registrations)
      this.registrations.push({ site: firstSite + site, kind, keys: targets.map(keyOf) });
  }

  private define(name: Key, meaning: Key): void {
    link(this.meanings, name, meaning);
    link(this.names, meaning, name);
    link(this.users, meaning, name);
  }
}

/** The path of an imported module, without the parts that a specifier may omit or change. */
function pathOf(importer: string, specifier: string): string {
  const path = specifier.startsWith('.') ? resolve(importer, '..', specifier) : specifier;
  return path.replace(/([\\/]index)?(\.[cm]?[jt]sx?)?$/, '');
}

function exportKeys(name: string, path: string): readonly [exact: string, inAnyModule: string] {
  return [`${name} from ${path}`, name === 'default' ? `default of ${basename(path)}` : name];
}

function link(edges: Edges, from: Key, to: Key): void {
  if (!edges.has(from)) edges.set(from, []);
  edges.get(from)!.push(to);
}

/** Gives each reachable key the highest value that reaches it. Each edge is followed once. */
function spreadMax(edges: Edges, starts: readonly KeyValue[]): ReadonlyMap<Key, number> {
  const found = new Map<Key, number>();
  for (const [start, value] of starts.toSorted((a, b) => b[1] - a[1])) {
    const queue = [start];
    for (const key of queue) {
      if (found.has(key)) continue;
      found.set(key, value);
      for (const next of edges.get(key) ?? []) queue.push(next);
    }
  }
  return found;
}
