import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { requireContainer } from '../../../../../src/core/model/topology';
import { ApplyFixture, only } from '../../../../fixtures/apply-fixture';
import { work } from '../../../../fixtures/fixture';

const fixture = new ApplyFixture();

test('a restarted replica cannot be promoted until it was compared with its master', async () => {
  await fixture.begin('sentinel', 'redis:8.0', { replicas: 1, sentinels: 1, quorum: 1 });
  const priorities: string[] = [];
  const operation = work((step) => {
    const node = fixture.dataNodes.find(({ name }) => step === `Waiting for ${name} to rejoin`);
    if (!node) return;
    const ask = ['redis-cli', '-p', `${node.port}`, 'CONFIG', 'GET', 'replica-priority'];
    priorities.push(
      String(execFileSync('docker', ['exec', requireContainer(node).name, ...ask])).split('\n')[1] ?? '',
    );
  });
  await fixture.apply(only({ extraConfig: ['databases 20'] }), operation);
  expect(priorities).toEqual(['0', '0']);
  expect(await fixture.setting('replica-priority')).toEqual(['100', '100']);
});
