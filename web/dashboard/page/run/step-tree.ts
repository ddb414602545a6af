import type { Branch, Step, StepRun, RunRecord } from '../../../../scheduler/model/index.js';

/** A step or a fan-out element of a workflow run. */
export type StepNode = {
  /** The part of its run id after the workflow's, such as `shops+2+load`. */
  readonly path: string;
  readonly label: string;
  readonly branch: Branch & Partial<Pick<StepRun, 'startedMs' | 'endedMs'>>;
  /** '' if it has no run of its own. */
  readonly executionId: string;
  /** The labels of the sibling steps that it waits for. */
  readonly after: readonly string[];
  readonly steps: readonly StepNode[];
  readonly elements: readonly StepNode[];
};

export function stepTreeOf({ executionId, task: { executor }, steps = [] }: RunRecord): readonly StepNode[] {
  return nodesOf(executionId, '', steps, executor.kind === 'workflow' ? executor.steps : []);
}

function nodesOf(runId: string, prefix: string, steps: readonly StepRun[], definitions: readonly Step[]): StepNode[] {
  return steps.map((step) => {
    const path = prefix + step.id;
    const definition = definitions.find(({ id }) => id === (step.planned?.use ?? step.id));
    const inner = definition?.executor.kind === 'workflow' ? definition.executor.steps : [];
    const elements = (step.elements ?? []).map((element, index): StepNode => {
      const own = `${path}+${index + 1}`;
      const hasRun = element.steps === undefined && !['PENDING', 'SKIPPED', 'UNREACHED'].includes(element.state);
      return {
        path: own,
        label: element.node ?? (definition?.shards === undefined ? `element ${index + 1}` : `shard ${index}`),
        branch: element,
        executionId: hasRun ? `${runId}+${own}` : '',
        after: [],
        steps: nodesOf(runId, `${own}+`, element.steps ?? [], inner),
        elements: [],
      };
    });
    const isLeaf =
      inner.length === 0 && (definition?.forEach ?? definition?.shards ?? definition?.broadcast) === undefined;
    return {
      path,
      label: step.id,
      branch: step,
      executionId: isLeaf ? step.executionId : '',
      after: step.planned?.after ?? definition?.after ?? [],
      steps: nodesOf(runId, `${path}+`, step.steps ?? [], inner),
      elements,
    };
  });
}

/** The nodes from the top level down to the selected one. Without a selection, it leads to the first failure. */
export function trailTo(nodes: readonly StepNode[], selected: string | undefined): readonly StepNode[] {
  const node = nodes.find(({ path, branch }) =>
    selected === undefined ? branch.state === 'FAILED' : `${selected}+`.startsWith(`${path}+`),
  );
  return node === undefined ? [] : [node, ...trailTo([...node.steps, ...node.elements], selected)];
}
