import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memberAddressesOf } from '../../../../../src/diagnosis/discovery/grouping/addressed-topology';
import {
  groupServers,
  type ServerGroup,
} from '../../../../../src/diagnosis/discovery/grouping/group-servers';
import { findGroupingUncertainty } from '../../../../../src/diagnosis/discovery/grouping/grouping-doubts';
import {
  type AddressObservation,
  type ContainerObservation,
  type NodeReply,
  type ServerObservation,
  serverIdsIn,
  serverKindOfReply,
} from '../../../../../src/diagnosis/discovery/grouping/server-observation';
import {
  CONTAINER_PACKAGINGS,
  type Container,
  inContainers,
  onLoopbackAliases,
} from '../../../../search/setups/packaging';
import { type Service, type Setup, sentinelsOf, serversOf } from '../../../../search/setups/setup';
import { clusterNode, master, replica, row, sentinel, server } from '../servers';

const SITE = { subnet: '10.9.0', firstPort: 7000 };

const shapes = fc.constantFrom('replication', 'sentinel', 'cluster');

/** Decides the order of the sightings, which data node is master, and where a second way leads. */
const chance = fc.array(fc.nat(), { minLength: 20, maxLength: 20 });

const pick = <T>(items: readonly T[], n = 0): T => items[n % items.length] as T;

const shuffled = <T>(items: readonly T[], keys: readonly number[]): T[] =>
  items.toSorted((a, b) => pick(keys, items.indexOf(a)) - pick(keys, items.indexOf(b)));

const runIdOf = ({ name }: Service): string => `run-${name}`;

/** What a server of a working setup answers while `head` is master. */
function answerOf(service: Service, setup: Setup, head: Service): NodeReply {
  const replicas = serversOf(setup).filter((one) => one !== head);
  const entry = (one: Service) => ({ ip: one.ip, port: one.port, runId: runIdOf(one), flags: [] });
  const view = {
    ...{ masterName: 'main', masterIp: head.ip, masterPort: head.port, masterRunId: runIdOf(head) },
    replicas: replicas.map((one) => ({ ...entry(one), isMasterLinkUp: true, offset: 0 })),
    otherSentinels: sentinelsOf(setup).flatMap((one) =>
      one === service ? [] : { ...entry(one), runId: one.name, msSinceLastHello: 0 },
    ),
  };
  const answer =
    setup.shape === 'cluster'
      ? clusterNode(
          service.name,
          setup.services.map(({ name, ip, port }) => ({ id: name, ip, port })),
        )
      : service.role === 'sentinel'
        ? sentinel(service.name, view)
        : service === head
          ? master(
              'history',
              replicas.map(({ ip, port }) => [ip, port]),
            )
          : replica(head.ip, head.port, { replicationId: 'history' });
  return { ...answer, server: { ...answer.server, runId: runIdOf(service) } };
}

const rowOf = ({ name, network, project, services }: Container) =>
  row(name, network === 'host' ? undefined : network === 'holder' ? '172.17.0.9' : services[0]?.ip, {
    networkContainerId: network === 'holder' ? 'id-holder' : undefined,
    networks: [network === 'holder' ? 'bridge' : network],
    rawLabels: project ? { 'com.docker.compose.project': project } : {},
  });

function expectEachServerOnce(groups: readonly ServerGroup<ServerObservation>[], { services }: Setup): void {
  expect(
    groups.map(({ members }) =>
      members.map(({ currentReply: liveAnswer }) => liveAnswer?.server.runId).sort(),
    ),
  ).toEqual([services.map(runIdOf).sort()]);
  expect(groups[0]?.missingPeers).toEqual([]);
}

test('however containers package a working setup, it is one topology with each server in its own container', async () => {
  const property = fc.property(
    shapes,
    fc.constantFrom(...CONTAINER_PACKAGINGS),
    chance,
    (shape, packaging, keys) => {
      const { setup, containers } = inContainers(shape, packaging, 'redis', SITE);
      const answer = (service: Service) => answerOf(service, setup, pick(serversOf(setup), keys[0]));
      const sighting = (
        where: ContainerObservation['container'],
        service: Service,
        startsServer: boolean,
      ): ContainerObservation => ({
        ...server(where, answer(service), { port: service.port, startsServer }),
        id: `${where.facts.name}:${service.port}`,
      });
      const own = containers.flatMap((one) =>
        one.services.map((service) => sighting(rowOf(one), service, true)),
      );
      const proxy = sighting(row('a-proxy', '172.17.0.8'), pick(setup.services, keys[1]), false);
      const held = packaging === 'shared namespace' ? setup.services : [];
      const holder = held.map((service) => sighting(row('holder', '172.17.0.9'), service, false));
      const groups = groupServers(shuffled([...own, proxy, ...holder], keys));
      expectEachServerOnce(groups, setup);
      expect(new Set(groups[0]?.members)).toEqual(new Set(own));
      expect(groups.map((group) => findGroupingUncertainty(group, groups))).toEqual([undefined]);
    },
  );
  await fc.assert(property, { numRuns: 150 });
});

function dialed(
  host: string,
  port: number,
  told: NodeReply | undefined,
  change: Partial<AddressObservation> = {},
): AddressObservation {
  const name = `${host}:${port}`;
  return {
    ...{
      id: name,
      name,
      port,
      address: { host, port },
      addresses: [name],
      isSeed: false,
      currentReply: told,
      lastReply: told,
    },
    pollResult: told ?? { kind: 'unreachable', since: 0, reason: 'route', cause: 'no route' },
    kind: told ? serverKindOfReply(told) : 'data',
    ids: told ? serverIdsIn(told) : [],
    lastTopologyId: undefined,
    explicitGroupKey: 'named',
    ...change,
  };
}

test('whichever server a named address leads to, each server is there once, and by its own address if that is shared', async () => {
  const property = fc.property(shapes, fc.boolean(), chance, (shape, isShared, keys) => {
    const setup = onLoopbackAliases(shape, SITE);
    const answer = (service: Service) => answerOf(service, setup, pick(serversOf(setup), keys[0]));
    const seed = dialed('localhost', 1, answer(pick(setup.services, keys[1])), {
      isSeed: true,
      isLoadBalanced: isShared,
    });
    const announced = setup.services.map((one) =>
      dialed(one.ip, one.port, answer(one), { lastTopologyId: 'named' }),
    );
    const groups = groupServers(shuffled([seed, ...announced], keys));
    expectEachServerOnce(groups, setup);
    expect(groups[0]?.members.includes(seed)).toBe(!isShared);
  });
  await fc.assert(property, { numRuns: 100 });
});

test('a peer is never taken for a server with another id that answers at its address', () => {
  const setup = onLoopbackAliases('cluster', SITE);
  const [first, second] = [pick(setup.services, 0), pick(setup.services, 1)];
  const seed = dialed(second.ip, second.port, answerOf(first, setup, first), { isSeed: true });
  expect(groupServers([seed])[0]?.missingPeers.map(({ id }) => id)).toEqual(
    setup.services.slice(1).map(({ name }) => name),
  );
});

test('a replica behind a port forward is the one that its master lists at an address out of reach', () => {
  const head = dialed('10.0.0.1', 6379, master('history', [['10.0.0.2', 6379]]), { isSeed: true });
  const forwarded = dialed('localhost', 1, replica('10.0.0.1', 6379, { replicationId: 'history' }), {
    isSeed: true,
  });
  const [group] = groupServers([head, forwarded, dialed('10.0.0.2', 6379, undefined)]);
  expect(group?.members).toEqual([head, forwarded]);
});

test('an address that has moved to the new master no longer stands for the old one', () => {
  const head = dialed('10.0.0.2', 6379, master('new', [['10.0.0.1', 6379]]), { isSeed: true });
  const former = dialed('10.0.0.1', 6379, undefined, {
    isSeed: true,
    addresses: ['10.0.0.1:6379', 'vip:6379'],
  });
  const follower = dialed('10.0.0.3', 6379, replica('vip', 6379, { replicationId: 'new' }), { isSeed: true });
  const [group] = groupServers([head, former, follower]);
  expect(group && [head, former].map((one) => memberAddressesOf(one, group))).toEqual([
    ['10.0.0.2:6379', 'vip:6379'],
    ['10.0.0.1:6379'],
  ]);
});
