const FRAME = /\(?((?:file:\/\/)?\/[^()]+?|[A-Za-z]:\\[^()]+?):(\d+):(\d+)\)?$/;
/** Includes the slash before a drive letter. */
const FILE_SCHEME = /^file:\/\/(\/(?=[A-Za-z]:))?/;

export const UNKNOWN_PLACE = 'unknown location';

/** Whether a stack frame belongs to the guard, to a simulated Node.js API or to Node's internals. */
function isOurs(line: string): boolean {
  return (
    /[\\/]sim[\\/](guard|process|world[\\/]host)[\\/]/.test(line) || line.includes('node:') || line.includes('native')
  );
}

/**
 * The first stack frame outside the guard and Node, as `path:line:column`. Source maps apply if the process has enabled
 * them. The guard's own tests count as user code.
 * @param isAside Selects further frames to skip.
 */
export function sourceLocationOf(stack: string, isAside: (frame: string) => boolean = () => false): string {
  for (const line of stack.split('\n').slice(1)) {
    if (isAside(line)) continue;
    if (isOurs(line) && !line.includes('.test.') && !line.includes('.fixture.')) continue;
    const match = FRAME.exec(line.trim());
    if (match !== null) return `${String(match[1]).replace(FILE_SCHEME, '')}:${String(match[2])}:${String(match[3])}`;
  }
  return UNKNOWN_PLACE;
}
