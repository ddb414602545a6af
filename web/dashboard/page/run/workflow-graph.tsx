import { Graph, layout, type Edge, type EdgeLabel, type GraphLabel, type NodeLabel } from '@dagrejs/dagre';
import type { VNode } from 'preact';
import { useId, useMemo } from 'preact/hooks';
import { StateIcon, toneOf } from '../components/state.js';
import { formatDuration, labelOf } from '../format.js';
import { hrefWith } from '../location.js';
import type { StepNode } from './step-tree.js';

const BOX = { width: 156, height: 50 };
const ARROW_PX = 6;

type StepGraph = Graph<GraphLabel, NodeLabel, EdgeLabel>;
type Props = { readonly nodes: readonly StepNode[]; readonly trail: readonly StepNode[] };

/** The steps of a workflow as links, joined by arrows. On a phone the arrows point down. */
export function WorkflowGraph({ nodes, trail }: Props): VNode {
  const isNarrow = matchMedia('(max-width: 760px)').matches;
  const shape = JSON.stringify(nodes.map(({ label, after }) => [label, after]));
  const graph = useMemo(() => layOut(nodes, isNarrow), [shape, isNarrow]);
  const { width = 0, height = 0 } = graph.graph();
  const arrow = useId();
  return (
    <div class="graph">
      <div style={{ width: `${width}px`, height: `${height}px` }}>
        <svg width={width} height={height} aria-hidden="true">
          <marker id={arrow} viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto">
            <path d="M0 0L8 4L0 8z" />
          </marker>
          {graph.edges().map((edge) => (
            <path d={arrowPath(graph, edge, isNarrow)} marker-end={`url(#${arrow})`} />
          ))}
        </svg>
        {nodes.map((node) => {
          const { path, label, after, branch } = node;
          const { x = 0, y = 0 } = graph.node(label);
          const place = { left: `${x - BOX.width / 2}px`, top: `${y - BOX.height / 2}px` };
          return (
            <a
              key={path}
              class={`step ${toneOf(branch.state)}`}
              href={hrefWith({ step: path })}
              style={{ ...place, width: `${BOX.width}px`, height: `${BOX.height}px` }}
              aria-current={trail.includes(node)}
              // Screen readers cannot follow the arrows.
              title={after.length === 0 ? label : `${label}, after ${after.join(', ')}`}
            >
              <StateIcon state={branch.state} />
              <strong>{label}</strong>
              <small class="muted">{progressOf(node)}</small>
            </a>
          );
        })}
      </div>
    </div>
  );
}

function layOut(nodes: readonly StepNode[], isNarrow: boolean): StepGraph {
  const graph: StepGraph = new Graph();
  graph.setGraph({ rankdir: isNarrow ? 'TB' : 'LR', nodesep: 14, ranksep: isNarrow ? 40 : 56, marginx: 4, marginy: 4 });
  for (const { label } of nodes) graph.setNode(label, { ...BOX });
  for (const { label, after } of nodes) {
    for (const earlier of after) if (graph.hasNode(earlier)) graph.setEdge(earlier, label, {});
  }
  layout(graph);
  return graph;
}

/**
 * The SVG path of an arrow. It curves only in the gaps between the layers of boxes, so it never passes behind a box.
 * Dagre's points alternate between gaps and layers.
 */
function arrowPath(graph: StepGraph, edge: Edge, isDownward: boolean): string {
  const inLayers = (graph.edge(edge).points ?? []).slice(1, -1).filter((_, index) => index % 2 === 1);
  const centres = [graph.node(edge.v), ...inLayers, graph.node(edge.w)];
  const stops = centres.map(({ x = 0, y = 0 }) => (isDownward ? { along: y, across: x } : { along: x, across: y }));
  const half = (isDownward ? BOX.height : BOX.width) / 2;
  const point = (along: number, across: number): string => (isDownward ? `${across},${along}` : `${along},${across}`);
  const parts = stops.map(({ along, across }, index) => {
    const from = stops[index - 1];
    if (from === undefined) return `M${point(along + half, across)}`;
    const middle = (from.along + along) / 2;
    const curve = `C${point(middle, from.across)} ${point(middle, across)} ${point(along - half - ARROW_PX, across)}`;
    return `${curve} L${point(index === stops.length - 1 ? along - half : along + half, across)}`;
  });
  return parts.join(' ');
}

function progressOf({ branch: { state, undo, startedMs = 0, endedMs = 0 }, elements }: StepNode): string {
  if (undo !== undefined)
    return undo.state === 'SUCCEEDED' ? 'Compensated' : `Compensation ${undo.state.toLowerCase()}`;
  const succeeded = elements.filter(({ branch }) => branch.state === 'SUCCEEDED').length;
  if (elements.length > 0) return `${labelOf(state)} · ${succeeded} of ${elements.length}`;
  return startedMs > 0 && endedMs > 0 ? `${labelOf(state)} · ${formatDuration(endedMs - startedMs)}` : labelOf(state);
}
