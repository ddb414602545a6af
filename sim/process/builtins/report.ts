import type fs from 'node:fs';
import type os from 'node:os';
import type { Process } from '../process.js';

/** Packages read this to choose a native addon. Without it, they start a child process to find out. */
const GLIBC_VERSION = '2.36';

/** `process.report`, which describes the simulated machine. */
export function createReport(process: Process): object {
  function getReport(error: Error = new Error('JavaScript Callstack')): object {
    const { argv, version, versions, release, arch, platform, env } = process.builtin<NodeJS.Process>('process');
    const [message, ...stack] = String(error.stack).split(/\n\s*/);
    const header = {
      ...{ reportVersion: 3, event: 'JavaScript API', trigger: 'GetReport', filename: null },
      ...{ dumpEventTime: new Date().toISOString(), processId: process.pid, cwd: process.cwd, commandLine: argv },
      ...{ nodejsVersion: version, componentVersions: versions, release, arch, platform, wordSize: 64 },
      ...{ glibcVersionRuntime: GLIBC_VERSION, glibcVersionCompiler: GLIBC_VERSION },
      ...{ host: process.system.host.node, cpus: process.builtin<typeof os>('os').cpus(), networkInterfaces: [] },
    };
    const empty = { javascriptHeap: {}, resourceUsage: {}, userLimits: {}, nativeStack: [], libuv: [], workers: [] };
    return {
      header,
      javascriptStack: { message, stack },
      ...empty,
      environmentVariables: { ...env },
      sharedObjects: [],
    };
  }
  const report = {
    ...{ directory: '', filename: '', compact: false, excludeNetwork: false, signal: 'SIGUSR2' },
    ...{ reportOnFatalError: false, reportOnSignal: false, reportOnUncaughtException: false },
    getReport,
    writeReport(file?: string | Error, error?: Error): string {
      const name = typeof file === 'string' ? file : report.filename || `report.${Date.now()}.${process.pid}.json`;
      const text = JSON.stringify(
        getReport(typeof file === 'object' ? file : error),
        undefined,
        report.compact ? 0 : 2,
      );
      process.builtin<typeof fs>('fs').writeFileSync(report.directory ? `${report.directory}/${name}` : name, text);
      return name;
    },
  };
  return report;
}
