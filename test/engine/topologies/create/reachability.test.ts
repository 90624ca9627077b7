import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { SentinelSpec } from '../../../../src/core/model/spec';
import { runProgram } from '../../../fixtures/client-programs';
import { Fixture } from '../../../fixtures/fixture';
import { onlyPublishedPorts } from '../connection-code/only-published-ports';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

async function temporarySentinel(
  reachable: 'containers' | 'ports',
  changes: Partial<SentinelSpec> = {},
  env = {},
) {
  const { host } = (await fixture.engine()).endpoint;
  const desktop = await onlyPublishedPorts(host);
  onTestFinished(desktop.close);
  const spec = await fixture.spec('sentinel', 'redis:8.0', {
    replicas: 1,
    sentinels: 1,
    quorum: 1,
    ...changes,
  });
  const use = [
    process.execPath,
    '--import',
    'tsx',
    join(__dirname, 'use-temporary.ts'),
    JSON.stringify(spec),
  ];
  const [program = '', ...args] = reachable === 'ports' ? [...desktop.prefix, ...use] : use;
  const printed = await runProgram(program, args, { env: { ...env, DOCKER_HOST: host } });
  expect(await fixture.leftovers(spec.name)).toEqual([]);
  return JSON.parse(printed);
}

test('where containers can be reached, each node keeps its own address', async () => {
  expect(await temporarySentinel('containers')).toEqual({ mapped: 3, needsAddressMap: false });
});

// The built-in engine's gateway is on loopback, so there only the connection to a running node fails.
test('where only published ports can be reached, no address needs mapping', async () => {
  expect(await temporarySentinel('ports')).toEqual({ mapped: 0, needsAddressMap: false });
});

test('the second creation gets its required ports, although the first one releases them late', async () => {
  expect(await temporarySentinel('ports', {}, { LINGER_MS: '2000' })).toEqual({
    mapped: 0,
    needsAddressMap: false,
  });
});

test('on Docker too, no address needs mapping where only published ports can be reached', {
  tags: ['docker', 'release'],
}, async () => {
  expect(await temporarySentinel('ports')).toEqual({ mapped: 0, needsAddressMap: false });
});

test('a choice of clients in containers is kept, and the address map is then needed', {
  tags: ['release'],
}, async () => {
  expect(await temporarySentinel('ports', { clients: 'containers' })).toEqual({
    mapped: 3,
    needsAddressMap: true,
  });
});
