import { z } from 'zod';
import { issueMessage } from '../../files/issue-message.js';
import { plainText, type Asked, type Page, type Purpose, type Route } from '../route.js';

/** What a route of the API takes and gives: requests are checked by it, and the OpenAPI document and the gRPC service are made of it. */
export type Description<Query extends z.ZodObject = z.ZodObject> = Pick<Route, 'role' | 'isEndless'> & {
  /** Of its method in generated clients, such as `listTasks`. */
  readonly name: string;
  readonly summary: string;
  /** What may stand behind the path; nothing where it is absent. */
  readonly query?: Query;
  /** Whether the body is a definitions file, and whether there must be one. */
  readonly definitions?: 'needed' | 'optional';
  /** The answer where all is well; of an endless route, each event. */
  readonly answer: z.ZodType | 'bytes';
};

export type DescribedRoute = Route & { readonly description: Description };

const NO_QUERY = z.strictObject({});

/** A route under `/api/v1/` whose query is checked before anything is answered. */
export function describedRoute<Query extends z.ZodObject = typeof NO_QUERY>(
  purpose: Purpose,
  path: string,
  description: Description<Query>,
  answer: (asked: Asked, query: z.infer<Query>) => Page | Promise<Page>,
): DescribedRoute {
  const schema = (description.query ?? NO_QUERY) as Query;
  return {
    path: `/api/v1/${path}`,
    purpose,
    description,
    role: description.role,
    isEndless: description.isEndless,
    async answer(asked) {
      const given = Object.fromEntries(asked.query);
      const read = schema.safeParse(given);
      if (!read.success) return plainText(400, faultOf(read.error, given));
      const page = await answer(asked, read.data);
      return { ...page, about: { ...given, ...page.about } };
    },
  };
}

/** A whole number in a query. `-0` is one of at least 0, but no plain data. */
export const queryCount = z.coerce.number<string>().int().min(0).overwrite(Math.abs);

/** The names that stand in braces in a path. */
export function namesInPath(path: string): readonly string[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
}

function faultOf({ issues: [issue] }: z.ZodError, given: Readonly<Record<string, string>>): string {
  const field = issue?.path.join('.') ?? '';
  const message = issue === undefined ? 'cannot be read' : issueMessage(issue, { found: given[field] });
  return `${field === '' ? 'query' : field}: ${message}`;
}
