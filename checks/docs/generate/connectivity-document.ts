import type { Connectivity, Figures } from '../../../bench/connectivity.js';
import { table } from './markdown-table.js';

const EXPECTED: Readonly<Record<string, string>> = Object.freeze({
  stays: 'the leader stays',
  elected: 'a new leader is elected',
  deposed: 'the leader steps down, then a new one is elected',
  impossible: 'no leader can be elected (§5.4.1)',
});

/** Generates docs/reference/partial-connectivity.md from the results of `npm run bench -- connectivity --json`. */
export function connectivityPage(measured: Connectivity): string {
  return `${[introduction(measured), casesTable(measured), downtimes(measured), stability(measured), PROTECTIONS, BOUNDS].join('\n\n')}\n`;
}

function introduction({ trials, timing, cases }: Connectivity): string {
  const { electionTimeoutMs, heartbeatMs } = timing;
  const reads = cases.reduce(
    (sum, { found }) => sum + Object.values(found).reduce((all, one) => all + one.reads, 0),
    0,
  );
  return `# Raft under partial connectivity

This page measures how long Raft is unavailable when only some members can reach each other, and shows which protection helps in each case.

The benchmark runs five members with the production code in simulated time, so the results are the same on every machine. Election timeouts
are ${electionTimeoutMs.min} to ${electionTimeoutMs.max} ms and the heartbeat interval is ${heartbeatMs} ms. These are the defaults of both Orrery and etcd.
Each case runs ${trials} times with each set of protections.

Two clients can reach all members. They write to each member in turn, and read continuously. Half of the trials use lease reads, and the rest use
ReadIndex. All ${reads.toLocaleString('en-US')} completed reads were linearizable, whichever protections were disabled.

\`\`\`sh
npm run bench -- connectivity --json bench/partial-connectivity.json
npm run docs    # regenerates this page
\`\`\`

## Cases`;
}

function casesTable({ cases }: Connectivity): string {
  return table(
    ['case', 'fault', 'expected result with all protections'],
    cases.map(({ name, describes, expects }) => [name, describes, EXPECTED[expects] ?? expects]),
  );
}

function byProtection({ protections, cases }: Connectivity, cell: (figures: Figures) => string): string {
  return table(
    ['case', ...protections],
    cases.map(({ name, found }) => [
      name,
      ...protections.map((protection) => {
        const figuresOf = found[protection];
        return figuresOf === undefined ? '' : cell(figuresOf);
      }),
    ]),
  );
}

function downtimes(measured: Connectivity): string {
  const { trials } = measured;
  const cell = ({ without, medianMs, worstMs }: Figures): string => {
    const times = medianMs === null || worstMs === null ? [] : [`${medianMs} / ${worstMs}`];
    return [...times, ...(without > 0 ? [without === trials ? 'never' : `never in ${without} trials`] : [])].join(', ');
  };
  return `## Time to a working leader

Each cell shows the median and worst time, in milliseconds, from the start of the fault until a write sent after it is acknowledged. Clients send
a write every 100 ms, or every 20 ms while none is acknowledged, so times below 200 ms reflect the clients and not Raft. *Never* means that no
write succeeded during the 24 s of the fault. The column headings say which protections were enabled.

${byProtection(measured, cell)}`;
}

function stability(measured: Connectivity): string {
  const cell = ({ unstable, laterElections, longestGapMs, medianMs }: Figures): string => {
    if (medianMs === null) return '';
    return unstable === 0 ? `0; ${longestGapMs}` : `${laterElections.toFixed(1)}; ${longestGapMs}`;
  };
  return `## Stability

Each cell has two numbers for the rest of the fault, after the first successful write. The first is the mean number of further elections. The second
is the longest time without an acknowledged write, in milliseconds.

${byProtection(measured, cell)}`;
}

const PROTECTIONS = `## What each protection does

- **checkQuorum** makes a leader step down when it does not hear from a majority. Without it, a leader that can send but not receive stays
  leader forever. So does a leader that reaches only the one well-connected member (quorum loss).
- **checkDisk** makes a leader step down when its disk stalls. Responses wait for the disk but heartbeats do not, so without it the leader
  stays in place and serves no requests.
- **preVote** makes a member ask for support before it increments its term. **leaderStickiness** makes members refuse that support while they hear from a leader.
  With both disabled, a member that cannot reach the leader but can reach others deposes the leader repeatedly. This happens in the "single link",
  "ring", "bridge", "chain" and "follower deaf" cases.

While clients are writing, either preVote or leaderStickiness is enough for stability. Without leaderStickiness, the disruptive member still loses
the pre-vote because its log is behind.

Without preVote, members that cannot win an election keep incrementing their terms, which delays the election of a member that can win. For example,
electing a leader takes longer when the members are connected in a line (the "chain" cases). If the former leader can send messages but not receive them
(the "leader deaf" case), a new leader may never be elected. The former leader keeps campaigning and the other members vote for it in each term,
but their votes never arrive. preVote also prevents a member that rejoins with a higher term from forcing an election.

No protection helps in the **constrained election** case. Raft elects only a member that has all committed entries. If the only member that
reaches a majority lacks some of them, there is no leader until another link recovers. No data is lost. Omni-Paxos avoids the wait by bringing that
member up to date before it leads. Of the cases in section 2 of the Omni-Paxos paper, this is the only one in which Raft has to wait.`;

const BOUNDS = `## Bounds that the tests enforce

\`props/raft/partial-connectivity.sim.test.ts\` runs the same cases with the default timeouts and with those of the Raft paper. Let E be the maximum
election timeout and H the heartbeat interval.

| situation | time to a working leader | reason |
|---|---|---|
| The leader stays. | no election | The only delay is the clients trying each member in turn. |
| The followers lose contact with the leader. | 2E + 100 ms | One timeout passes before the first campaign. A split vote or an outdated log can cost one more. |
| The leader loses its quorum or its disk stalls. | 3E + H + 100 ms | The leader first needs E + H to notice and step down. |

After that, there must be no further election while the fault lasts.`;
