// @module-tag linux
// @module-tag docker
// @module-tag release
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { runProgram, Scratch } from '../../../fixtures/client-programs';
import { succeed } from '../../../fixtures/command-line';
import { buildSpringApplication } from '../../../fixtures/spring-application';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { buildJavaCode, trustOptions } from './java-code';
import { onlyPublishedPorts } from './only-published-ports';

const { create, fixture } = topologiesPerTest();
const scratch = new Scratch();
afterAll(() => scratch.dispose());

const SECURED = { auth: 'users', tls: true } as const;

test.for<[TopologyShape, Partial<Spec>]>([
  ['replication', { replicas: 0 }],
  ['replication', { replicas: 1, ...SECURED }],
  ['sentinel', { replicas: 1, ...SECURED, clients: 'containers' }],
  ['sentinel', { replicas: 1, auth: 'password', clients: 'host' }],
  ['cluster', { replicas: 0, ...SECURED, clients: 'containers' }],
])('the code for Java works as printed: %s, %j', { timeout: 600_000 }, async ([shape, changes]) => {
  const { name } = await create(shape, 'redis:8.6', changes);
  const env: Record<string, string> = JSON.parse(await succeed('env', name, '--json'));
  // Where the containers' addresses can be reached, a wrong address map would go unnoticed.
  const desktop = await onlyPublishedPorts((await fixture.engine()).endpoint.host);
  onTestFinished(desktop.close);

  async function expectToWrite(library: string, [program = '', ...args]: string[], output: string) {
    expect.soft(await runProgram(program, args, { env }).catch(String), library).toBe(output);
    expect.soft(await succeed('cli', name, 'GETDEL', 'greeting'), library).toMatch(/^"?hello"?\n$/);
  }

  for (const library of ['Jedis', 'Lettuce', 'Redisson'] as const) {
    const code = await succeed('code', name, '--library', library.toLowerCase());
    const [java = '', ...args] = await buildJavaCode(library, code);
    const trust = await trustOptions(code, env, scratch);
    await expectToWrite(library, [...desktop.prefix, java, ...trust, ...args], 'hello\n');
  }

  const properties = scratch.file(
    'application.properties',
    await succeed('code', name, '--library', 'spring'),
  );
  // Properties cannot hold an address map.
  const place = 'clients' in changes && changes.clients === 'containers' ? [] : desktop.prefix;
  await expectToWrite(
    'Spring Boot',
    [...place, ...(await buildSpringApplication()), `--spring.config.location=${properties}`],
    `hello from a ${shape === 'replication' ? 'standalone' : shape} client\n`,
  );
});
