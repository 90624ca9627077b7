// @module-tag linux
// @module-tag weekly
import { phpWithRedis, sidekiqCommand } from '../install-clients';
import { scriptFile } from './script-file';
import { DEAD_MACHINE, testEntry, WITH_PASSWORD } from './test-entry';

const php = async (source: string) => [await phpWithRedis(), await scriptFile('program.php', source)];

testEntry('phpredis', { file: 'phpredis.php', command: php, variants: [WITH_PASSWORD] });

testEntry('PHP sessions', { file: 'sessions.php', command: php });

testEntry('Sidekiq', {
  file: 'sidekiq.rb',
  situations: { silentEndpoint: DEAD_MACHINE },
  command: async (source) => [
    ...(await sidekiqCommand()),
    '-c2',
    '-r',
    await scriptFile('worker.rb', source),
  ],
});
