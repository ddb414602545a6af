import type { VNode } from 'preact';
import type { NotKept } from '../../../../service/client/run-facts.js';
import { Card, Code, Json } from '../components/layout.js';
import { Badge, ResultGrid } from '../components/state.js';
import { labelOf } from '../format.js';
import { hrefWith, runHref } from '../location.js';
import type { StepNode } from './step-tree.js';
import { WorkflowGraph } from './workflow-graph.js';

type Props = { readonly nodes: readonly StepNode[]; readonly trail: readonly StepNode[] };

/** The workflow's graph, and below it each level down to the selected step. */
export function WorkflowCard({ nodes, trail }: Props): VNode {
  return (
    <Card title="Workflow" aside={<span class="muted">Select a step to see its result</span>}>
      <WorkflowGraph nodes={nodes} trail={trail} />
      {trail.map((node, depth) => {
        const title = trail
          .slice(0, depth + 1)
          .map(({ label }) => label)
          .join(' › ');
        return <StepDetails key={node.path} {...{ node, trail, title }} />;
      })}
    </Card>
  );
}

function StepDetails({
  node,
  trail,
  title,
}: Pick<Props, 'trail'> & { readonly node: StepNode; readonly title: string }): VNode {
  const { branch, executionId, steps, elements } = node;
  const { state, reason, result, undo } = branch;
  const { resultNotKept } = branch as NotKept;
  const isSelected = node === trail.at(-1);
  const results = elements.map(({ path, label, branch: { state: own } }) => {
    return { key: path, state: own, title: `${label}: ${labelOf(own)}`, href: hrefWith({ step: path }) };
  });
  return (
    <section class="step-details" aria-label={`Step ${title}`}>
      <header>
        <h3>{title}</h3>
        <Badge state={state} />
        {executionId !== '' && <a href={runHref(executionId)}>Attempts and logs</a>}
        {undo?.executionId && <a href={runHref(undo.executionId)}>Compensation: {labelOf(undo.state)}</a>}
      </header>
      {results.length > 0 && <ResultGrid results={results} />}
      {steps.length > 0 && <WorkflowGraph nodes={steps} trail={trail} />}
      {isSelected && reason !== '' && <Code text={reason} />}
      {isSelected && undo?.reason && <Code text={`Compensation: ${undo.reason}`} />}
      {isSelected && resultNotKept !== undefined && <Code text={`The result was not kept: ${resultNotKept}`} />}
      {isSelected && result !== null && <Json value={result} />}
    </section>
  );
}
