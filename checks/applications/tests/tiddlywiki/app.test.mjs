import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('tiddlywiki', {
  servers: {
    app: {
      module: './node_modules/tiddlywiki/tiddlywiki.js',
      args: [`${import.meta.dirname}/node_modules/tiddlywiki/editions/server`, '--listen', 'host=0.0.0.0'],
    },
  },
  async client() {
    const url = 'http://app:8080/recipes/default/tiddlers/Note';
    await call(url, { text: 'hello' }, { method: 'PUT', headers: { 'x-requested-with': 'TiddlyWiki' } });
    expect(await call(url)).toMatchObject({ title: 'Note', text: 'hello' });
  },
});
