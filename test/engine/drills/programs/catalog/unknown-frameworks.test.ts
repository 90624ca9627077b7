// @module-tag linux
// @module-tag weekly
import { nodeModulesWith, pythonWith } from '../install-clients';
import { scriptFile } from './script-file';
import { DEAD_MACHINE, testWithoutEntry } from './test-entry';

const python = async (source: string): Promise<string[]> => [
  ...(await pythonWith('redis==7.4.0', 'dramatiq==2.2.1', 'huey==3.6.1')),
  await scriptFile('program.py', source),
];

testWithoutEntry('Dramatiq', {
  file: 'dramatiq_worker.py',
  command: python,
  says: /prefix\s“dramatiq”/,
  situations: { silentEndpoint: DEAD_MACHINE },
  variants: [
    { title: 'URL parameter', failure: 'silentEndpoint', takes: /^\?/ },
    { title: 'client', failure: 'readOnly', takes: /^client=/ },
  ],
});

testWithoutEntry('Huey', {
  file: 'huey_worker.py',
  command: python,
  says: /prefix\s“huey”/,
  takes: /^connection_pool=/,
  variants: [
    { title: 'pool', failure: 'silentEndpoint' },
    { title: 'pool', failure: 'readOnly' },
  ],
});

testWithoutEntry('Bull', {
  file: 'bull.mjs',
  command: async (source) => [
    process.execPath,
    await scriptFile('program.mjs', source, await nodeModulesWith('bull@4.16.5', 'ioredis@5.11.1')),
  ],
  says: /prefix\s“bull”/,
  variants: [
    { title: 'URL parameter', failure: 'silentEndpoint', takes: /^\?|subscriber/ },
    { title: 'client', failure: 'readOnly', takes: /^new Redis/ },
  ],
});
