import { expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import type { Engine } from '../../../../src/core/docker/engine';
import { buildServerTarget } from '../../../../src/core/monitor/server-target';
import { openRedisClient } from '../../../../src/core/redis/open-client';
import { observed } from '../../../fixtures/offline/observed';

const engineAt = (host: string) => createEngineClient({ id: host, name: host, host, source: 'setting' });

/** Where a node of an engine is looked for by TCP, published on an address. */
function tcpOf(engine: Engine, publishedOn: string | undefined) {
  const node = observed(
    0,
    { kind: 'pending' },
    { container: { publishedHostIp: publishedOn, publishedPort: 7000 } },
  );
  const { publishedAddress: published, containerAddress: address } = buildServerTarget(
    engine,
    node,
    async () => undefined,
  );
  engine.dispose();
  return { published, address: address?.host };
}

test('a port on another machine’s loopback is not looked for here, where it may be somebody else’s', () => {
  const far = () => engineAt('ssh://far');
  expect(tcpOf(far(), '127.0.0.1')).toEqual({ published: undefined, address: undefined });
  expect(tcpOf(far(), '::1').published).toBeUndefined();
  expect(tcpOf(far(), '0.0.0.0').published).toEqual({ host: 'far', port: 7000 });
  const here = { published: { host: '127.0.0.1', port: 7000 }, address: '10.0.0.2' };
  expect(tcpOf(engineAt('unix:///x.sock'), '127.0.0.1')).toEqual(here);
  expect(tcpOf(engineAt('tcp://127.0.0.1:2376'), undefined)).toEqual(here);
});

test('a port that is published on one address is looked for there', () => {
  expect(tcpOf(engineAt('unix:///x.sock'), '192.168.1.5').published).toEqual({
    host: '192.168.1.5',
    port: 7000,
  });
});

test('six tunnels are opened at once on a machine, and a machine that hangs does not hold up another', async () => {
  const engine = engineAt('ssh://far');
  const opening: { machine: string; fail(error: Error): void }[] = [];
  const open = (machine: string, index: number) => {
    const node = observed(
      index,
      { kind: 'pending' },
      { container: { machine, publishedHostIp: '127.0.0.1' } },
    );
    const tunnel = () => new Promise<never>((_, fail) => opening.push({ machine, fail }));
    return openRedisClient(
      { ...buildServerTarget(engine, node, async () => undefined), openTunnel: tunnel },
      1000,
    ).catch(String);
  };
  const machines = () => opening.map(({ machine }) => machine).join('');
  const [first] = [...'aaaaaaaab'].map(open);
  await expect.poll(machines).toBe('aaaaaab');

  opening[0]?.fail(new Error('refused'));
  expect(await first).toContain('refused');
  await expect.poll(machines).toBe('aaaaaaba');
  engine.dispose();
});
