import { CircleAlert, Info, TriangleAlert } from 'lucide-preact';
import type { ComponentChildren, VNode } from 'preact';
import { useContext, useEffect, useId, useState } from 'preact/hooks';
import { currentData, type ApiQuery } from '../api/client.js';
import { NodeRespondsContext, useCaller, useStatus } from '../api/queries.js';
import { escapeControls } from '../format.js';

type Children = { readonly children?: ComponentChildren };

type PageProps = Children & {
  readonly title: string;
  readonly badge?: ComponentChildren;
  readonly subtitle?: ComponentChildren;
  /** The links to the enclosing views. */
  readonly crumbs?: readonly (readonly [label: string, href: string])[];
  readonly actions?: ComponentChildren;
};

export function Page({ title, badge, subtitle, crumbs, actions, children }: PageProps): VNode {
  const { cluster } = useCaller();
  const advice = currentData(useStatus())?.advice;
  const alert = !useContext(NodeRespondsContext) || advice ? '! ' : '';
  useEffect(() => {
    document.title = escapeControls(`${alert}${title} · ${cluster} · Orrery`);
  }, [alert, title, cluster]);
  return (
    <>
      <header class="page-header">
        <div>
          {crumbs && (
            <nav class="crumbs" aria-label="Breadcrumb">
              {crumbs.map(([label, href]) => (
                <a href={href}>{label}</a>
              ))}
            </nav>
          )}
          <div class="page-title">
            <h1>{title}</h1>
            {badge}
          </div>
          {subtitle && <p class="muted">{subtitle}</p>}
        </div>
        <div class="buttons">{actions}</div>
      </header>
      {children}
    </>
  );
}

type CardProps = Children & { readonly title: string; readonly aside?: ComponentChildren };

export function Card({ title, aside, children }: CardProps): VNode {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

export function Empty({ children }: Children): VNode {
  return <p class="empty">{children}</p>;
}

const NOTICE_ICONS = { info: Info, warning: TriangleAlert, danger: CircleAlert };

type NoticeProps = Children & { readonly tone: keyof typeof NOTICE_ICONS; readonly title?: string };

export function Notice({ tone, title, children }: NoticeProps): VNode {
  const Icon = NOTICE_ICONS[tone];
  return (
    <div class={`notice ${tone}`} role={title === undefined ? 'alert' : 'note'} aria-label={title}>
      <Icon />
      <div>
        {title && <strong>{title}</strong>}
        {children}
      </div>
    </div>
  );
}

type LoadedProps<T> = { readonly query: ApiQuery<T>; readonly children: (data: T) => ComponentChildren };

/** Renders a response, or a placeholder while it loads, or its error. Old data stays during an outage. */
export function Loaded<T>({ query: { data, error }, children }: LoadedProps<T>): VNode {
  const nodeResponds = useContext(NodeRespondsContext);
  if (data === undefined && error === null) return <div class="skeleton" role="progressbar" aria-label="Loading" />;
  if (data === undefined || error?.status === 404) return <Notice tone="warning">{error?.message}</Notice>;
  return (
    <>
      {error !== null && nodeResponds && <Notice tone="warning">This may be out of date: {error.message}</Notice>}
      {children(data)}
    </>
  );
}

/** A list of labelled values. Entries without a value are omitted. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }): VNode {
  const present = Object.entries(facts).filter(([, value]) => Boolean(value) || value === 0);
  return (
    <dl class="facts">
      {present.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Json({ value }: { readonly value: unknown }): VNode {
  return <Code text={JSON.stringify(value, null, 2)} />;
}

/** Renders its children only while it is open, so they can load their data then. */
export function Collapsed({ label, children }: Children & { readonly label: string }): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="collapsed" onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{label}</summary>
      {isOpen && children}
    </details>
  );
}

/** The block is focusable, so that the keyboard can scroll it. */
export function Code({ text }: { readonly text: string }): VNode {
  return (
    <pre class="code" tabIndex={0}>
      {text}
    </pre>
  );
}
