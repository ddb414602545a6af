void require('@vendure/core').bootstrap({
  authOptions: { tokenMethod: 'bearer' },
  dbConnectionOptions: { type: 'postgres', url: 'postgres://postgres@db/postgres', synchronize: true },
});
