import { execFileSync } from 'node:child_process';

/** Gives a screenshot a palette, which takes a third of the space. The pictures are part of the package. */
export function compressPicture(path: string): void {
  execFileSync('pngquant', ['--nofs', '--force', '--output', path, path]);
}
