let pools = 0;

export function createPool() {
  if (++pools > 1) throw new Error('two pools');
  return {};
}
