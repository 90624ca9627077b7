// @module-tag release
// @module-tag docker
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import { clientEnvironmentOf } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { node, pollTopology, quickFailover, work } from '../../../fixtures/fixture';
import { clientFixture } from './client-fixture';
import { AWKWARD } from './copied-code';
import { onlyPublishedPorts } from './only-published-ports';
import { javaClients, scriptClients } from './sentinel-clients';

const { fixture, scratch } = clientFixture();

/** @returns a function that has the client set a key, and returns the reply */
function startClient([program = '', ...args]: string[], env: Record<string, string>) {
  const child = spawn(program, args, { env: { ...process.env, ...env } });
  onTestFinished(() => void child.kill());
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors += chunk;
  });
  const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (key: string): Promise<string> => {
    child.stdin.write(`${key}\n`);
    return (await replies.next()).value ?? `exited: ${errors}`;
  };
}

test.each([
  ['ioredis, node-redis and redis-py', scriptClients],
  ['Jedis', javaClients],
])(
  'with TLS and only published ports, writes follow a planned failover and a crash: %s',
  async (_, commands) => {
    const wanted = { clients: 'host', masterName: 'mymaster', tls: true, auth: 'password' } as const;
    const spec = await fixture.spec('sentinel', 'redis:8.0', { ...wanted, ...quickFailover(3000) });
    const { id } = await fixture.create(spec, { password: AWKWARD });
    const engine = await fixture.engine();
    const desktop = await onlyPublishedPorts(engine.endpoint.host);
    onTestFinished(desktop.close);
    const info = buildConnectionInfo(fixture.get(id), 'host', true);
    expect([...info.natMap, ...info.sentinelNatMap]).toEqual([]);
    const caFile = scratch.file('ca.crt', (await fixture.monitor.credentials.caCertificateOf(id)) ?? '');
    const env = { ...clientEnvironmentOf(info, AWKWARD), REDIS_CA_FILE: caFile };
    const clients = Object.entries(await commands(scratch, caFile)).map(([name, command]) => ({
      name,
      set: startClient([...desktop.prefix, ...command], env),
    }));
    const allWriteToMaster = async (when: string) => {
      for (const { name, set } of clients)
        await expect
          .poll(() => set(`${name}:${when}`), { message: `${name} ${when}`, timeout: 60_000, interval: 200 })
          .toBe('OK');
      await pollTopology(fixture.monitor, id);
      const master = node(fixture.get(id), (n) => observedRole(n) === 'master');
      expect(await fixture.run(master, 'KEYS', `*:${when}`)).toHaveLength(clients.length);
      return master;
    };

    const first = await allWriteToMaster('at first');
    await runFailover({ monitor: fixture.monitor, operation: work() }, id, undefined);
    const second = await allWriteToMaster('after the failover');
    expect(second.name).not.toBe(first.name);
    await killContainer(engine, requireContainer(second).id, 'SIGKILL');
    expect((await allWriteToMaster('after the crash')).name).not.toBe(second.name);
  },
  300_000,
);
