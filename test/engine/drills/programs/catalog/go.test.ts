// @module-tag linux
// @module-tag weekly
import { buildGoModule } from '../../../../fixtures/go-programs';
import { testEntry } from './test-entry';

testEntry('go-redis', {
  file: 'go-redis.go',
  command: async (source) => [await buildGoModule(source, '9.24.1')],
  variants: [
    { title: 'with XREADGROUP', failure: 'blocking', argument: 'XREADGROUP' },
    { title: 'with a wait of a minute', failure: 'blocking', argument: 'BRPOP' },
  ],
});
