import { InvalidArgumentError } from 'commander';
import type { TaskDefinition } from '../../scheduler/index.js';

type Attributes = TaskDefinition['attributes'];

/** Parses one `--attribute name=value` and adds it to the others. The node validates names and lengths. */
export function addAttribute(text: string, others: Attributes): Attributes {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected name=value, such as region=eu.');
  return { ...others, [text.slice(0, at)]: text.slice(at + 1) };
}

export function withAttributes(task: TaskDefinition, attributes: Attributes): TaskDefinition {
  return attributes === undefined ? task : { ...task, attributes: { ...task.attributes, ...attributes } };
}
