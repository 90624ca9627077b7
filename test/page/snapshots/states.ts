import { pollResultFromContainer } from '../../../src/core/model/poll-results/poll-results';
import type { NodeSnapshot } from '../../../src/core/model/snapshot';
import { requireContainer } from '../../../src/core/model/topology';
import type { PageSnapshot } from '../../../src/protocol';
import { NOW } from './nodes';

/** Engine state and answers of nodes that are not well. */
export const stopped = (n: NodeSnapshot): NodeSnapshot => ({
  ...n,
  container: { ...requireContainer(n), state: 'exited', status: 'Exited (137) 6 seconds ago' },
  pollResult: { kind: 'notRunning', since: NOW - 6400 },
});

export const paused = (n: NodeSnapshot): NodeSnapshot => ({
  ...n,
  container: { ...requireContainer(n), state: 'paused', status: 'Up 3 hours (Paused)' },
  pollResult: { kind: 'notRunning', since: NOW - 6400 },
});

export const unreachable =
  (cause = 'connect ECONNREFUSED 172.30.4.12:6380') =>
  (n: NodeSnapshot): NodeSnapshot => ({
    ...n,
    pollResult: { kind: 'unreachable', since: NOW - 3100, cause, reason: 'refused' },
  });

/** A discovered server that requires a password we do not have. */
export const locked = (n: NodeSnapshot): NodeSnapshot => ({
  ...n,
  pollResult: {
    kind: 'unreachable',
    since: NOW - 3100,
    cause: 'NOAUTH Authentication required.',
    reason: 'auth',
  },
});

/** Its container runs, but was disconnected from its network. */
export const cutOff = (n: NodeSnapshot): NodeSnapshot => {
  const { networkName = 'net' } = requireContainer(n);
  const lost = {
    ip: undefined,
    publishedPort: undefined,
    networkName: undefined,
    disconnectedFromNetwork: networkName,
  };
  const cause = `disconnected from network ${networkName}`;
  return {
    ...n,
    container: { ...requireContainer(n), ...lost },
    pollResult: { kind: 'unreachable', since: NOW - 6400, cause, reason: 'cutOff' },
  };
};

/** Nodes on three machines of a Swarm, of which one may have stopped responding. */
export const onMachines = (snapshot: PageSnapshot, away?: string): PageSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((n, i) => {
    const machine = `machine-${((Math.floor(i / 2) + (i % 2)) % 3) + 1}`;
    const container = { ...requireContainer(n), machine, isMachineUnreachable: machine === away };
    return {
      ...n,
      container,
      pollResult: pollResultFromContainer(container, undefined, NOW - 6400) ?? n.pollResult,
    };
  }),
});

export const notAsked = (n: NodeSnapshot): NodeSnapshot => ({ ...n, pollResult: { kind: 'pending' } });

export const linkDown =
  (seconds: number) =>
  (n: NodeSnapshot): NodeSnapshot => {
    if (n.pollResult.kind !== 'data' || n.pollResult.replication.role !== 'replica')
      throw new Error(`${n.name} is no replica`);
    const replication = {
      ...n.pollResult.replication,
      linkStatus: 'down' as const,
      linkDownSeconds: seconds,
      lastIoSeconds: undefined,
    };
    return { ...n, pollResult: { ...n.pollResult, replication } };
  };
