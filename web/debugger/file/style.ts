/** The Okabe-Ito colour-blind-safe palette, adjusted for contrast. The chart reads its colours from these variables. */
export const STYLE = `
:root { color-scheme: light; --page: #eef1f5; --panel: #ffffff; --band: #f6f8fa; --line: #dfe4ea; --noise: #a3aebb; --muted: #5b6776; --text: #17202b;
  --story: #0068a8; --fault: #d99400; --good: #00795a; --bad: #bd4300; --match: #b0568a; --mono: ui-monospace, 'SF Mono', Menlo, Consolas, monospace; }
:root.dark { color-scheme: dark; --page: #0b0f15; --panel: #141a22; --band: #19212b; --line: #2a3542; --noise: #5a697b; --muted: #97a5b6; --text: #e6ecf3;
  --story: #56b4e9; --fault: #e6b422; --good: #3cc79e; --bad: #ff8850; --match: #e094c0; }
* { box-sizing: border-box; scrollbar-width: thin; }
[hidden] { display: none !important; }
body { margin: 0; padding: 0 10px 10px; height: 100vh; display: flex; flex-direction: column; gap: 8px; background: var(--page); color: var(--text); font: 13px/1.45 system-ui, sans-serif; }
#preview { white-space: pre-wrap; }
h1, h2 { margin: 0; font-size: 13px; }
h3 { display: flex; align-items: center; gap: 8px; margin: 10px 12px 3px; font-size: 11px; color: var(--muted); }
code, kbd, textarea, .tree, .code, .outcome { font: 11.5px/1.55 var(--mono); }
button, input, select { font: inherit; }
button, input, select, textarea, kbd { color: var(--text); background: var(--panel); border: 1px solid var(--line); border-radius: 6px; padding: 3px 9px; min-width: 0; }
input, progress { accent-color: var(--story); }
button, summary { cursor: pointer; }
button:hover { background: var(--band); }
label { display: flex; align-items: center; gap: 4px; }
:focus-visible { outline: 2px solid var(--story); outline-offset: -2px; }
button.primary { background: var(--story); border-color: var(--story); color: var(--panel); }
button.link { border: 0; padding: 0; background: none; color: var(--story); font-weight: normal; }
button.link:hover { text-decoration: underline; }
.group { display: flex; white-space: nowrap; }
.group:empty, .path:empty { display: none; }
.group button:not(:first-child) { margin-left: -1px; border-top-left-radius: 0; border-bottom-left-radius: 0; }
.group button:not(:last-child) { border-top-right-radius: 0; border-bottom-right-radius: 0; }
.note, .when, .key, .outcome, #status { color: var(--muted); font-weight: normal; }
p.note { margin: 6px 12px; font-size: 12px; }
.when { font-size: 11px; white-space: nowrap; font-variant-numeric: tabular-nums; }
.outage { color: var(--line); }
.story { color: var(--story); } .noise { color: var(--noise); } .fault { color: var(--fault); } .good { color: var(--good); } .bad { color: var(--bad); }

header, nav, .verdict, .legend, .notice, .actions, .fields, .choices, .path { display: flex; flex-wrap: wrap; align-items: center; gap: 4px 10px; }
header { margin: 0 -10px; padding: 9px 16px; background: var(--panel); border-bottom: 1px solid var(--line); overflow-wrap: anywhere; }
.brand { display: flex; align-items: center; gap: 7px; padding-right: 10px; border-right: 1px solid var(--line); color: var(--story); font-weight: 700; }
.brand::before { content: ''; width: 14px; height: 14px; border: 2px solid; border-radius: 50%; background: radial-gradient(circle, var(--fault) 3px, transparent 4px); }
#status { margin-left: auto; font-size: 12px; }
.banner { padding: 7px 14px; border: 1px solid var(--bad); border-radius: 8px; background: color-mix(in srgb, var(--bad) 9%, var(--panel)); overflow-wrap: anywhere; }
nav form { flex: 1 1 230px; display: flex; align-items: center; gap: 8px; }
nav form input { flex: 1; }
dialog { max-width: min(780px, 94vw); border: 1px solid var(--line); border-radius: 10px; background: var(--panel); color: inherit; }
dialog::backdrop { background: #0008; }
.keys { columns: 2 300px; margin: 10px 0; }
kbd { display: inline-block; width: 72px; margin: 2px 10px 2px 0; padding: 0; text-align: center; background: var(--band); }

.charts, .panel { background: var(--panel); border: 1px solid var(--line); border-radius: 8px; }
.charts { padding-top: 6px; }
.runs { max-height: 56vh; overflow: hidden auto; }
canvas { display: block; width: 100%; touch-action: pan-y; }
.ruler { position: sticky; top: 0; cursor: ew-resize; }
.verdict, .notice, .legend { padding: 6px 14px; border-top: 1px solid var(--line); overflow-wrap: anywhere; }
.active .verdict { box-shadow: inset 3px 0 var(--story); }
.summary { flex: 1 1 220px; max-height: 4.4em; overflow: auto; font-weight: 600; }
.pill { padding: 1px 10px; border-radius: 10px; background: var(--muted); color: var(--panel); font-size: 12px; font-weight: 600; }
.pill.failed { background: var(--bad); } .pill.passed { background: var(--good); }
.legend { padding-block: 3px; column-gap: 16px; color: var(--muted); font-size: 11px; }
.position { margin-left: auto; }
.tooltip { position: fixed; inset: 0 auto auto 0; z-index: 1; max-width: min(460px, 90vw); padding: 5px 9px; border-radius: 6px; background: var(--text); color: var(--panel); font-size: 12px; white-space: pre-wrap; pointer-events: none; }

main { flex: 1; min-height: 220px; display: flex; gap: 8px; }
.panel { flex: 3; display: flex; flex-direction: column; contain: strict; }
.lists { flex: 4; }
.head { flex: 0 0 36px; display: flex; align-items: center; justify-content: space-between; gap: 12px; padding: 0 12px; border-bottom: 1px solid var(--line); }
.head select { font-size: 11.5px; }
[role=tablist] { display: flex; align-self: stretch; margin-left: -8px; }
button.wide[aria-pressed=true] { font-weight: 700; }
.wide-list ~ .panel { display: none; }
[role=tab] { border: 0; border-radius: 0; padding: 0 11px; color: var(--muted); }
[role=tab][aria-selected=true] { color: var(--text); box-shadow: inset 0 -2px var(--story); }
.pane { flex: 1; overflow: auto; padding-bottom: 8px; overflow-wrap: anywhere; }
.entry, .row { display: flex; gap: 0 10px; width: 100%; padding: 2px 12px; border: 0; border-radius: 0; text-align: left; font-size: 12px; user-select: text; }
.entry { padding-block: 5px; border-bottom: 1px solid var(--line); }
.pane [aria-current=true], .ran { background: color-mix(in srgb, var(--story) 12%, var(--panel)); box-shadow: inset 3px 0 var(--story); }
.badge { flex: 0 0 19px; height: 19px; border-radius: 50%; background: var(--story); color: var(--panel); font-size: 11px; line-height: 19px; text-align: center; }
.violation .badge { background: var(--bad); }
.injected .badge { border-radius: 3px; background: var(--fault); color: #17202b; }
.lines { flex: 1; display: flex; flex-direction: column; }
.lines.when { flex: none; text-align: right; }
.row { align-items: baseline; contain: content; }
.row .when { flex: none; min-width: 60px; }
.row .when:first-child { min-width: 102px; }
.observation .what::before { content: '◆ '; color: var(--good); }
.lost .what::before { content: '✕ '; color: var(--fault); }
.columns { display: grid; grid-template-columns: 1fr 1fr; margin-top: 6px; border-top: 2px solid var(--match); }
.columns > :first-child { border-right: 1px solid var(--line); }
.columns .row { flex-wrap: wrap; } .columns .what { width: 100%; }
.conflict { display: grid; margin-top: 6px; font-size: 12px; }
.conflict > * { padding: 3px 8px; border: solid var(--line); border-width: 0 1px 1px 0; }
.conflict > b { position: sticky; top: 0; background: var(--band); }
.conflict > .folded { grid-column: 1 / -1; text-align: center; }
.conflict > .marked { box-shadow: inset 3px 0 var(--fault); }
.fact { padding: 0 12px 2px; font-size: 12px; white-space: pre-wrap; overflow-wrap: anywhere; }
.lists:has(.conflict) { flex: 6; }
.replay { padding: 6px 12px; background: var(--band); color: var(--muted); font-size: 12px; }
.replay code { color: var(--text); user-select: all; }
.choices, .actions, .path { padding: 4px 12px; font-size: 12px; }
.card { padding: 8px 12px; border-top: 1px solid var(--line); font-size: 12px; }
fieldset { border: 0; margin: 0; padding: 0; min-width: 0; }
fieldset:disabled button { display: none; }
.card textarea { width: 100%; margin-top: 6px; }
.fields { align-items: end; }
.fields label { flex-direction: column; align-items: start; gap: 0; color: var(--muted); font-size: 11px; }
.fields .group { margin-left: auto; }
.fields input { width: 92px; } .actions input { width: 64px; }
.headline { padding: 8px 12px 4px; font-weight: 600; font-size: 12px; }
#details[aria-busy=true] { opacity: 0.6; transition: opacity 0s 0.15s; }
.tree { padding: 0 12px; }
.text { margin-bottom: 5px; white-space: pre-wrap; overflow-wrap: anywhere; }
.parts { margin-left: 3px; padding-left: 12px; border-left: 1px solid var(--line); }
.call > .link { float: right; }
.call > details { clear: both; }
del, ins, mark { padding: 0 3px; border-radius: 3px; text-decoration: none; }
del { background: color-mix(in srgb, var(--bad) 16%, var(--panel)); }
ins, mark.key { background: color-mix(in srgb, var(--story) 18%, var(--panel)); color: var(--text); font-weight: 600; }
.path { column-gap: 5px; font-size: 11px; border-bottom: 1px solid var(--line); }
.path .link + .link::before { content: '› '; color: var(--muted); }
.away { content-visibility: hidden; }
.code > div { padding-left: 86px; text-indent: -86px; white-space: pre-wrap; contain: content; }
.code > div::before { content: attr(data-line); display: inline-block; width: 34px; text-indent: 0; margin-right: 10px; color: var(--muted); text-align: right; }

@media (max-width: 900px) {
  body { height: auto; }
  main { flex-direction: column; }
  .panel { flex: none; max-height: 75vh; contain: content; }
  .pane { flex: auto; }
  [role=tablist] { overflow-x: auto; }
  [role=tab] { flex: none; padding: 0 8px; }
  .conflict > * { padding-inline: 5px; }
  .wide[aria-pressed=false] { display: none; }
  .runs { max-height: none; }
  #status { margin-left: 0; }
  nav button { padding-block: 6px; }
  .verdict .group { font-size: 11px; }
}
`;
