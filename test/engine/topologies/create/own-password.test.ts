import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { inspectContainer } from '../../../../src/core/docker/containers/containers';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { clientEnvironmentOf } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { interactiveRedisCliCommand } from '../../../../src/topologies/nodes/cli-command';
import { bringUpTopology } from '../../../../src/topologies/up/bring-up';
import { AppFixture } from '../../../fixtures/app-fixture';
import { pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new AppFixture();

const PASSWORD = ' it\'s "sésame"\t密码 \\x41 $HOME #%s@:/ ';

testRows<['password' | 'users', string]>([
  forRelease(['password', 'redis:7.0']),
  forRelease(['password', 'valkey/valkey:9.1']),
  ['users', 'redis:8.0'],
])(
  'a password with any characters survives a failover and a restart: %s, %s',
  async (auth, image) => {
    const spec = await fixture.spec('sentinel', image, { auth, replicas: 1 });
    const { id } = await bringUpTopology(fixture.app, spec, work(), { password: PASSWORD });
    fixture.adopt(id);
    await pollTopology(fixture.monitor, id);
    // Every server rewrites its configuration file.
    await runFailover({ monitor: fixture.monitor, operation: work() }, id, undefined);
    await fixture.stopAll(id);
    fixture.monitor.credentials.forget(id);
    await expect(bringUpTopology(fixture.app, spec, work(), { password: 'another' })).rejects.toThrow(
      'does not have this password',
    );
    await bringUpTopology(fixture.app, spec, work(), { password: PASSWORD });
    await fixture.expectHealthy(id);

    const client = new Redis(
      clientEnvironmentOf(buildConnectionInfo(fixture.get(id), 'host', true), PASSWORD).REDIS_URL ?? '',
    );
    onTestFinished(() => client.disconnect());
    expect(await client.set('greeting', 'hello')).toBe('OK');
    const [engine, master] = [await fixture.engine(), fixture.master(id)];
    expect(JSON.stringify(await inspectContainer(engine, requireContainer(master).id))).not.toContain(
      'sésame',
    );
    const terminal = await execInContainer(engine, requireContainer(master).id, [
      ...interactiveRedisCliCommand(master, false),
      'GET',
      'greeting',
    ]);
    expect(terminal.stdout).toBe('hello\n');
  },
  120_000,
);
