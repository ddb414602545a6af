import { randomStream } from '../../../runtime/random.js';

/** Returns the function that chooses which of a node's ready actors runs next. A salt other than 0 changes its stream. */
export function actorPicker(name: string, salt: () => number): (readyCount: number) => number {
  let [streamSalt, stream] = [0, randomStream(name)];
  return (readyCount) => {
    const current = salt();
    if (current !== streamSalt) [streamSalt, stream] = [current, randomStream(`${name}/${current}`)];
    return stream.between(0, readyCount - 1);
  };
}
