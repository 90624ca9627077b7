import { expect, test } from 'vitest';
import { renderForCli } from '../../../src/cli/core/output';
import type { Engine } from '../../../src/core/docker/engine';
import { defaultSpec } from '../../../src/core/model/spec';
import { swarmWarnings } from '../../../src/topologies/up/propose-creation';
import { offlineMonitor } from '../../fixtures/offline/offline-monitor';

test('machines with a public address cause a warning that names the option, unless they get no nodes', async () => {
  const machineFacts = [
    { name: 'one', address: '10.0.0.1', version: '27.3.1' },
    { name: 'two', address: '203.0.113.2', version: '27.3.1' },
    { name: 'silent', address: '203.0.113.3', version: '20.10.24' },
  ];
  const engine = { respondingMachineNames: ['one', 'two'], machineFacts } as unknown as Engine;
  const monitor = offlineMonitor({ connect: async () => engine });
  const warnings = await swarmWarnings({ monitor }, defaultSpec('cluster', 'orders', 'redis:8'));
  expect(warnings.map(renderForCli)).toEqual([
    'Data and passwords may cross the internet unencrypted. Use --tls. Machines with a public address: two',
  ]);
});
