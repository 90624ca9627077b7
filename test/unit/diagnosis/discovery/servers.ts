import type { Socket } from 'node:net';
import type { ContainerSummary } from '../../../../src/core/docker/containers/container-row';
import type { ClusterPeer, SentinelView } from '../../../../src/core/model/snapshot';
import {
  type ContainerObservation,
  type NodeReply,
  serverIdsIn,
  serverKindOfReply,
} from '../../../../src/diagnosis/discovery/grouping/server-observation';

const SERVER = {
  version: '8.0.2',
  product: 'redis',
  uptimeSeconds: 1,
  isLoading: false,
  usedMemory: 1,
  maxMemory: 0,
  opsPerSecond: 0,
  keyCount: 0,
  connectedClients: 1,
  isAofEnabled: true,
} as const;
const times = { at: 1, tookMs: 1 };

/** A container on the default bridge, or in the host's network if `ip` is undefined. */
export function row(
  name: string,
  ip: string | undefined,
  change: Partial<ContainerSummary> & { state?: 'running' | 'exited' } = {},
): ContainerSummary {
  const { state = 'running', ...rest } = change;
  return {
    facts: {
      id: `id-${name}`,
      name,
      image: 'redis',
      state,
      status: '',
      ip,
      publishedPort: undefined,
      networkName: ip ? 'bridge' : 'host',
      volumeName: undefined,
    },
    nodeLabels: undefined,
    rawLabels: {},
    addresses: ip && state === 'running' ? [{ network: 'bridge', ip, gateway: '172.17.0.1' }] : [],
    networks: [ip ? 'bridge' : 'host'],
    ports: [],
    usesHostNetwork: ip === undefined,
    command: '',
    createdAt: 0,
    ...rest,
  };
}

/** A server that responds with these facts, or does not respond if there are none. */
export function server(
  where: ContainerObservation['container'],
  told: NodeReply | undefined,
  change: Partial<ContainerObservation> = {},
): ContainerObservation {
  return {
    container: where,
    port: 6379,
    id: where.facts.name,
    name: where.facts.name,
    kind: told ? serverKindOfReply(told) : 'data',
    networkAliases: [],
    isCreatedByUs: false,
    currentReply: told,
    ids: told ? serverIdsIn(told) : [],
    lastTopologyId: undefined,
    ...change,
  };
}

export function master(
  replicationId: string,
  replicas: readonly [ip: string, port: number][] = [],
): NodeReply {
  return {
    kind: 'data',
    ...times,
    server: { ...SERVER, runId: `run-${replicationId}` },
    replication: {
      role: 'master',
      replicationId,
      formerHistory: undefined,
      offset: 0,
      replicas: replicas.map(([ip, port]) => ({ ip, port, state: 'online', offset: 0, lagSeconds: 0 })),
      backlogUsedBytes: 0,
      backlogSize: 0,
    },
    cluster: undefined,
  };
}

export function replica(
  masterHost: string,
  masterPort: number,
  { replicationId = 'r', up = true, runId = '', offset = 0 } = {},
): NodeReply {
  return {
    kind: 'data',
    ...times,
    server: { ...SERVER, runId },
    replication: {
      role: 'replica',
      replicationId,
      formerHistory: undefined,
      masterHost,
      masterPort,
      linkStatus: up ? 'up' : 'down',
      linkDownSeconds: up ? undefined : 5,
      lastIoSeconds: up ? 0 : undefined,
      syncInProgress: false,
      fullSyncProgress: undefined,
      offset,
      readOnly: true,
      priority: 100,
    },
    cluster: undefined,
  };
}

export function clusterNode(
  myId: string,
  peers: readonly (Pick<ClusterPeer, 'id' | 'ip' | 'port'> & Partial<ClusterPeer>)[],
): NodeReply {
  const answer = master(myId);
  if (answer.kind !== 'data') throw new Error('a master is a data node');
  const line = { busPort: 1, hostname: undefined, flags: ['master'], masterId: undefined, configEpoch: 1 };
  return {
    ...answer,
    cluster: {
      myId,
      state: 'ok',
      slotsAssigned: 0,
      currentEpoch: 1,
      peers: peers.map((p) => ({ ...line, linkConnected: true, slots: [], ...p })),
      open: [],
    },
  };
}

export function sentinel(
  myId: string,
  ...views: (Partial<SentinelView> & { masterName: string })[]
): NodeReply {
  return {
    kind: 'sentinel',
    ...times,
    server: { ...SERVER, runId: `run-${myId}` },
    myId,
    isInTilt: false,
    masterViews: views.map((view) => ({
      masterIp: '172.17.0.2',
      masterPort: 6379,
      flags: ['master'],
      quorum: 2,
      replicas: [],
      otherSentinels: [],
      configEpoch: 0,
      ckquorumReply: 'OK',
      downAfterMs: 1000,
      failoverState: undefined,
      ...view,
    })),
  };
}

const INFO = '# Server\r\nredis_version:8.0.2\r\n';

const REPLIES: Readonly<Record<string, string>> = {
  AUTH: '+OK\r\n',
  PING: '+PONG\r\n',
  SETNAME: '+OK\r\n',
  INFO: `$${INFO.length}\r\n${INFO}\r\n`,
};

/** Replies to each command as a server does. */
export const replyLikeRedis = (socket: Socket): Socket =>
  socket.on('data', (asked) => {
    for (const [command] of String(asked).matchAll(/AUTH|PING|SETNAME|INFO/g))
      socket.write(REPLIES[command] ?? '');
  });
