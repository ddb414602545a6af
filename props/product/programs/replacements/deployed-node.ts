// Replaces runtime/actor/deployed-node.ts, to trigger the actors' fault points inside a process.
import { deployedNode as usualNode } from '../../../../runtime/actor/deployed-node.js';
import { faultPoint } from '../host/fault-points.js';

export const deployedNode: typeof usualNode = (deployment) => {
  let actor = '';
  return usualNode({
    ...deployment,
    ports: Object.assign(deployment.ports, { faultPoint: (name: string) => faultPoint(name, actor) }),
    beforeTurn(step, path, what) {
      actor = path;
      deployment.beforeTurn?.(step, path, what);
    },
  });
};
