import type { VNode } from 'preact';
import { runHref } from '../location.js';

export function RunId({ id }: { readonly id: string }): VNode {
  return <a href={runHref(id)}>{id}</a>;
}

/** A task id can look like a run id, so only the words before it identify one. */
const NAMED_RUN =
  /(?<=later run |retried as |child of |the child |belongs to |workflow run, )([\w:.-]+[=@~][^\s;,]*[^\s;,.])/;

/** The node's reason to refuse a retry, with links to the runs that it names. */
export function Reason({ text }: { readonly text: string }): VNode {
  return <>{text.split(NAMED_RUN).map((part, index) => (index % 2 === 0 ? part : <RunId id={part} />))}</>;
}
