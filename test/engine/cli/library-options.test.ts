import { expect, test } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';

test.for([
  ['engine', 5],
  ['engine', { host: 'remote' }],
  ['publishOn', true],
] as const)('the library refuses %s: %j in clear words', async ([option, value]) => {
  await expect(startTopologyInProcess({ image: 'redis:8.0', [option]: value })).rejects.toThrow(
    `“${option}” must be a string`,
  );
});
