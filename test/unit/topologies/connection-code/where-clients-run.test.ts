import { describe, expect, test } from 'vitest';
import { topologyCapabilities } from '../../../../src/core/model/capabilities';
import { parseServerVersion } from '../../../../src/core/model/images/server-version';
import { type ClusterSpec, defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { parseStoredSpec } from '../../../../src/core/stored/spec';
import { summarizeSpec } from '../../../../src/topologies/create/spec-summary';
import { announceEndpointCommands } from '../../../../src/topologies/nodes/announce-endpoints';
import { dataNodeConf } from '../../../../src/topologies/server-config/server-config';
import { wizardOptionRows } from '../../../../src/ui/topologies/wizard/options';
import { master, observed, topology } from '../../../fixtures/offline/observed';

const server = parseServerVersion('Redis server v=8.0.2');
const spec = (clients?: ClusterSpec['clients']): Spec =>
  ({ ...defaultSpec('cluster', 'c', 'redis:8.0'), ...(clients && { clients }) }) as Spec;

const conf = (of: Spec): string => {
  if (!server) throw new Error('no version');
  return dataNodeConf(of, 7000, {}, server);
};

describe('a cluster for clients on this machine', () => {
  test('starts with what Where Do Your Clients Run? would set', () => {
    const set = announceEndpointCommands('host').filter(([, word]) => word === 'SET');
    expect(set.length).toBe(2);
    for (const [, , name, value] of set) expect(conf(spec('host'))).toContain(`\n${name} ${value}\n`);
  });

  test('is one only when it was asked for', () => {
    for (const of of [spec(), spec('containers')]) expect(conf(of)).not.toContain('announce');
  });

  test('is read back from its label', () => {
    expect(parseStoredSpec(JSON.stringify(spec('host')), 'cluster')).toEqual(spec('host'));
    expect(parseStoredSpec(JSON.stringify({ ...spec(), clients: 'moon' }), 'cluster')).toBeUndefined();
  });

  test('can be changed unless the nodes are on several machines', () => {
    const on = (...machines: (string | undefined)[]) =>
      topologyCapabilities(
        topology(
          'cluster',
          machines.map((machine, n) => observed(n, master(), { container: { machine } })),
        ),
      );
    expect(on(undefined, undefined)).toContain('announceable');
    expect(on('a', 'a')).toContain('announceable');
    expect(on('a', 'b')).not.toContain('announceable');
  });

  test('is what the wizard says that it will make', () => {
    const row = (of: Spec) => wizardOptionRows(of).find(({ id }) => id === 'clients');
    expect(render(row(spec('host'))?.value ?? { key: '', args: [] })).toBe('clients on this machine');
    expect(render(row(spec())?.value ?? { key: '', args: [] })).toBe('clients in containers');
    expect(row(defaultSpec('replication', 's', 'redis:8.0'))).toBeUndefined();
    expect(render(summarizeSpec(spec('host')))).toContain('clients on this machine');
    expect(render(summarizeSpec(spec()))).not.toContain('clients');
  });
});
