/** The CSS of the comparison. On a phone, each row of a table puts its label above its cells. */
export const COMPARISON_STYLE = `
:root { --etcd: #9a5ea8; }
.raft { --own: var(--raft); } .lease { --own: var(--lease); } .etcd { --own: var(--etcd); } .gossip { --own: var(--gossip); }
th.etcd { color: var(--etcd); }
th.etcd::before { content: ''; display: inline-block; width: .7em; height: .7em; border-radius: 2px; margin-right: .45em; background: currentColor; }
.cards { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 300px), 1fr)); gap: 16px 24px; margin: 14px 0; }
.answer { border: 1px solid var(--rule); border-radius: 8px; padding: 14px 16px 6px; } .answer h2 { margin: 0 0 6px; } ul { margin: 2px 0 10px; padding-left: 20px; }
table { width: 100%; table-layout: fixed; margin-bottom: 10px; } td, th { vertical-align: top; } td.harm { color: var(--bad); font-weight: 700; }
.median { fill: var(--own); } .range { fill: var(--ink); } td svg { height: 10px; margin-top: 2px; }
.timeline { width: calc(100% - 84px); margin: 0 14px 0 70px; overflow: visible; font-size: 11px; }
.term { fill: var(--own, var(--raft)); } .injected { fill: var(--band); opacity: .25; } .start { fill: var(--ink); }
.outage { fill: var(--bad); opacity: .28; } .length { text-anchor: middle; font-weight: 600; font-size: 10px; paint-order: stroke; stroke: var(--ground); stroke-width: 3px; }
figcaption { font-weight: 400; font-size: 13.5px; min-height: 3em; } figcaption b { color: var(--own); }
details { border-top: 1px solid var(--rule); padding: 8px 0; } summary { cursor: pointer; }
@media (max-width: 700px) {
  body { padding: 18px 14px 40px; font-size: 14px; } h1 { font-size: 22px; } figcaption { min-height: 0; }
  tr { display: flex; flex-wrap: wrap; border-bottom: 1px solid var(--rule); padding: 4px 0; }
  td, th { flex: 1 1 0; min-width: 0; border: 0; padding: 1px 8px 1px 0; font-size: 13px; overflow-wrap: anywhere; }
  tr > th:first-child, .order { flex-basis: 100%; } tr > th:first-child { font-weight: 600; color: var(--ink); }
  th.order, th:empty, td:empty { display: none; } td.order { color: var(--quiet); } td.order::before { content: 'shortest first: '; }
}
`;
