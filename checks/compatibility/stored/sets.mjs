// Which application wrote each archive. An application makes its data and opens it at fixed times, whatever today's date is.

const application = (folder, madeAt, openedAt) => ({
  make: (kind) =>
    madeAt.map((time, start) => ({
      time,
      command: [`stored/applications/${folder}/make.mjs`, kind, start < madeAt.length - 1 ? 'early' : 'last'],
    })),
  open: (kind) => ({ time: openedAt, command: [`stored/applications/${folder}/open.mjs`, kind] }),
});
/** An application that is one program, with `make` or `open` as its first argument. */
const program = (file, madeAt, openedAt) => ({
  make: (kind) => [{ time: madeAt, command: [`stored/applications/${file}`, 'make', kind] }],
  open: (kind) => ({ time: openedAt, command: [`stored/applications/${file}`, 'open', kind] }),
});

/** Its archives were made with the command line, so it can only open them. */
const commands = {
  open: (kind) => ({ time: '2026-12-17T20:53Z', command: ['stored/applications/commands.mjs', kind] }),
};
const claims = program('claims.mjs', '2026-12-01T10:40Z', '2026-12-01T12:05Z');
const cluster = program('workflows/cluster.mjs', '2026-12-01T10:40Z', '2026-12-01T12:05Z');
const library = program('workflows/library.mjs', '2026-12-01T10:40Z', '2026-12-01T12:05Z');
// These two start twice. After three days, only the SQL archive has the runs of the first start.
const journals = application('journals', ['2026-11-28T10:40Z', '2026-12-01T10:40Z'], '2026-12-01T12:05Z');
const largeValues = application('large-values', ['2026-12-12T10:40Z', '2026-12-15T10:40Z'], '2026-12-15T12:05Z');

const each = (release, owner, kinds) => kinds.map((kind) => ({ name: `${release}/${kind}`, kind, application: owner }));

/** The archive of a set is `NAME.tar.gz`. It contains one folder, named after the kind. */
export const SETS = [
  ...each('0.1.0', commands, ['raft', 'lease', 'gossip']),
  ...each('0.1.0', claims, ['killed']),
  ...each('0.2.0', cluster, ['raft', 'lease', 'lease-alone', 'backup', 'etcd']),
  ...each('0.2.0', library, ['library']),
  ...each('0.2.0', claims, ['gossip']),
  ...each('0.3.0', journals, ['killed', 'lease', 'backup', 'postgresql', 'etcd']),
  ...each('0.3.0', claims, ['gossip']),
  ...each('0.4.0', largeValues, ['killed', 'lease', 'backup', 'postgresql', 'etcd']),
  ...each('0.4.0', claims, ['gossip']),
  ...each('0.5.0', largeValues, ['killed', 'lease', 'backup', 'postgresql', 'etcd', 'pinned']),
  ...each('0.5.0', claims, ['gossip']),
];
