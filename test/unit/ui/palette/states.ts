// Topologies in the states that decide what the palette and the menus offer.
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

export const cluster = topology('cluster', [
  observed(0, master(1, [], view('a', { a: [[0, 8191]], b: [[8192, 16383]] }))),
  observed(1, master(1, [], view('b', { a: [[0, 8191]], b: [[8192, 16383]] }))),
]);

const pair = [observed(0, master()), observed(1, replica(0))];

const OURS = {
  'a replication group': topology('replication', pair),
  'a Sentinel deployment': topology('sentinel', [...pair, observed(2, sentinel())]),
  'a cluster': cluster,
};

export const HEALTHY: Readonly<Record<string, TopologySnapshot>> = {
  ...OURS,
  ...Object.fromEntries(
    Object.entries(OURS).map(([name, one]) => [`${name} from elsewhere`, { ...one, origin: 'discovered' }]),
  ),
};

export const partitioned = (one: TopologySnapshot): TopologySnapshot => ({
  ...one,
  partition: { cutOffNodeIds: ['t/n1'], since: 1 },
});

const withThirdNode = (state: 'exited' | 'paused'): TopologySnapshot => ({
  ...cluster,
  nodes: [...cluster.nodes, observed(2, { kind: 'notRunning', since: 1 }, { container: { state } })],
});

export const UNUSUAL: Readonly<Record<string, TopologySnapshot>> = {
  'a partition': partitioned(cluster),
  'a stopped node': withThirdNode('exited'),
  'a paused node': withThirdNode('paused'),
  'an unfinished creation': { ...cluster, state: 'incomplete' },
  'a password and TLS': {
    ...cluster,
    spec: { ...defaultSpec('cluster', 't', 'redis:8.0'), auth: 'password', tls: true } as Spec,
  },
  'an exercise': { ...cluster, exercise: { shape: 'cluster', done: 0, notes: [] } as never },
};
