import { useEffect, useReducer } from 'preact/hooks';

/*
 * The view and its filters are in the URL's fragment, as in `/#/runs?state=failed`. The node therefore serves one page,
 * and a reverse proxy needs no extra rules.
 */

export type Query = Readonly<Record<string, string | number | undefined>>;

/** Returns `?a=1&b=2`, or ''. Empty fields are omitted. */
export function queryString(query: Query): string {
  const fields = Object.entries(query).flatMap(([name, value = '']) => (value === '' ? [] : [[name, String(value)]]));
  return fields.length === 0 ? '' : `?${new URLSearchParams(fields)}`;
}

export function href(path: string, query: Query = {}): string {
  return `#/${path}${queryString(query)}`;
}

/** Encodes a path segment. The separators in run ids are legal in a fragment, and stay readable. */
function segment(text: string): string {
  return encodeURIComponent(text).replace(/%(3D|40|3A|2B)/g, decodeURIComponent);
}

export const runHref = (runId: string): string => href(`runs/${segment(runId)}`);

/** A workflow step's task id is `workflow+step`. It links to the workflow. */
export function taskHref(task: string, query: Query = {}): string {
  return href(`tasks/${segment(task.split('+', 1)[0] ?? '')}`, query);
}

export type Location = {
  readonly view: string;
  /** The id of the run or task, or '' for a list. */
  readonly id: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  /** The fields of `query` as the URL has them, with duplicates. */
  readonly search: URLSearchParams;
};

function splitFragment(): readonly [path: string, search: string] {
  const [path = '', ...search] = location.hash.replace(/^#\/?/, '').split('?');
  return [path, search.join('?')];
}

function readLocation(): Location {
  const [path, fields] = splitFragment();
  const [view = '', ...id] = path.split('/');
  const search = new URLSearchParams([...new URLSearchParams(fields)].filter(([, value]) => value !== ''));
  return { view, id: decoded(id.join('/')), query: Object.fromEntries(search), search };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function useLocation(): Location {
  const [, rerender] = useReducer<number, unknown>((count) => count + 1, 0);
  useEffect(() => {
    addEventListener('hashchange', rerender);
    return () => removeEventListener('hashchange', rerender);
  }, []);
  return readLocation();
}

/** The link to the current view with some query fields changed. */
export function hrefWith(changes: Query): string {
  return href(splitFragment()[0], { ...readLocation().query, ...changes });
}

/** Changes query fields without adding an entry to the browser's history. */
export function replaceQuery(changes: Query): void {
  location.replace(hrefWith(changes));
}
