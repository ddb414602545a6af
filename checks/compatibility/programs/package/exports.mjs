// Every name of the release's API reference is still declared, and every value among them exists at run time.
import { createRequire } from 'node:module';
import ts from 'typescript';
import { inKit, readJson } from '../../support/files.mjs';
import { sayMissing } from '../../support/released.mjs';
import { say } from '../../support/values.mjs';

const entries = Object.entries(readJson(inKit('node_modules/orrery/package.json')).exports)
  .filter(([, { types }]) => types !== undefined)
  .map(([subpath, { types }]) => ({ path: `orrery${subpath.slice(1)}`, file: inKit(`node_modules/orrery/${types}`) }));
const program = ts.createProgram(
  entries.map(({ file }) => file),
  { module: ts.ModuleKind.NodeNext, types: [] },
);
const checker = program.getTypeChecker();

/** Yields a line for each export of a module or namespace, such as `orrery/props histories.readHistory value`. */
function* linesOf(prefix, declared, loaded) {
  for (const symbol of checker.getExportsOfModule(declared)) {
    const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
    if ([...symbol.declarations, ...target.declarations].some((one) => ts.getJSDocDeprecatedTag(one))) continue;
    const value = loaded?.[symbol.name];
    if (target.flags & ts.SymbolFlags.ValueModule) yield* linesOf(`${prefix}${symbol.name}.`, target, value);
    else yield `${prefix}${symbol.name} ${value === undefined ? 'type' : 'value'}`;
  }
}

const lines = [];
for (const { path, file } of entries) {
  lines.push(...linesOf(`${path} `, checker.getSymbolAtLocation(program.getSourceFile(file)), await import(path)));
}
sayMissing('exports.txt', lines.sort());

const required = (path, name) => typeof createRequire(import.meta.url)(path)[name];
say(
  'by require',
  required('orrery/tasks', 'Scheduler'),
  required('orrery/client', 'Client'),
  required('orrery/testing', 'TestScheduler'),
);
