import type { Check } from '../../core/model/checks';
import { errorMessage, existing } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import { namesOf } from '../../core/model/node-names';
import { isPresent } from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Shape } from '../../core/model/spec';
import { render, type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { searchFaults } from '../nodes/modules';
import { isData, type NodeHandle, nodeHandles } from '../nodes/node-handle';
import {
  checkEach,
  checkUntil,
  type Patience,
  proveCluster,
  proveLinks,
  proveSentinels,
  proveWrite,
} from './checks';

/** A healthy topology passes at once; after this time a failed check counts. In ms. */
const PATIENCE_MS = 3000;

/**
 * Runs all readiness checks and returns them with their evidence. If some nodes do not run or respond, the others are
 * checked, and each check says so.
 * @param writes whether test keys may be written and deleted, and sentinels told to save; otherwise nodes are only read
 * @throws Failure, Cancelled
 */
export async function verifyTopology(
  monitor: ServerAccess,
  topologyId: string,
  operation: OperationContext,
  writes = true,
): Promise<Check[]> {
  await monitor.relist();
  const topology = existing(monitor.store.get(topologyId));
  operation.step(text('Checking {0}', topology.name));
  const checks = await verifyRunning(monitor, topology, operation.signal, writes, true);
  const asked = topology.shape === 'cluster' ? await monitor.askAll(topologyId) : undefined;
  const ofCluster = asked ? [...checkOpenSlots(asked), ...(await checkSearch(monitor, asked))] : [];
  return [checkRunning({ nodes: allNodesOf(topology) }), ...checks, ...ofCluster];
}

/** A check that is listed only if it has failed. */
const failedBy = (what: Text, evidence: readonly string[]): Check[] =>
  evidence.length === 0 ? [] : [{ what, outcome: 'failed', evidence }];

async function checkSearch(monitor: ServerAccess, topology: TopologySnapshot): Promise<Check[]> {
  const evidence = (await searchFaults(monitor, topology)).map((fault) => render(fault));
  return failedBy(text('Searches find each document once'), evidence);
}

/** A cluster with partly migrated slots serves clients and so is ready, but `redis-cli --cluster check` fails it too. */
function checkOpenSlots({ nodes }: TopologySnapshot): Check[] {
  const evidence = nodes.flatMap(({ name, answer }) => {
    const open = (answer.kind === 'data' && answer.cluster?.open) || [];
    return open[0] ? [`${name}: ${open.length} open, such as ${open[0].slot} (${open[0].kind})`] : [];
  });
  return failedBy(text('No slot is partly migrated'), evidence);
}

/**
 * The same for the nodes that are running; no checks if there are none.
 * @param isExact see {@link Proven}
 * @throws Cancelled
 */
export async function verifyRunning(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  signal: AbortSignal,
  writes: boolean,
  isExact = false,
): Promise<Check[]> {
  // A node without a network would still answer us through the engine, but no client.
  const running = topology.nodes.filter(isPresent);
  if (running.length === 0) return [];
  const nodes = await nodeHandles(monitor, { ...topology, nodes: running });
  const { check, answering } = await proveAnswering(nodes, signal);
  if (answering.length === 0) return [check];
  const whole = { shape: topology.shape, name: monitoredName(topology), size: sizeOf(topology), isExact };
  const proven = await checkTopology(whole, answering, PATIENCE_MS, signal, writes);
  const asked = new Set(answering.map((m) => m.name));
  const silent = allNodesOf(topology).filter((n) => !asked.has(n.name));
  return [check, ...(silent.length === 0 ? proven : proven.map((c) => amongSome(c, silent)))];
}

/** Includes the nodes of which only the volume is left. */
const allNodesOf = ({ nodes, missing }: TopologySnapshot): NodeSnapshot[] => [
  ...nodes,
  ...(missing?.nodes ?? []),
];

function sizeOf({ nodes }: TopologySnapshot): ExpectedCounts {
  const sentinels = nodes.filter((n) => n.intended === 'sentinel').length;
  return { data: nodes.length - sentinels, sentinels };
}

/** Marks a check that could not ask all nodes. */
const amongSome = ({ what, evidence, ...rest }: Check, silent: readonly NodeSnapshot[]): Check => ({
  what: text('{0} (only responding nodes were checked)', what),
  ...rest,
  evidence: [...evidence, `not asked: ${namesOf(silent)}`],
});

const NO_NODES: Check = {
  what: text('At least one node is running'),
  outcome: 'failed',
  evidence: ['no container on this engine'],
};

/**
 * Whether every container runs, according to the engine. Servers known only from other nodes have no container and
 * count as not running.
 */
export function checkRunning({ nodes }: Pick<TopologySnapshot, 'nodes'>): Check {
  if (nodes.length === 0) return NO_NODES;
  return {
    what: nodes.length === 1 ? text('The node is running') : text('All {0} nodes are running', nodes.length),
    outcome: nodes.every(isPresent) ? 'passed' : 'failed',
    evidence: nodes.map(
      ({ name, container }) =>
        `${container?.name || name}: ${container?.status || container?.state || 'no container on this engine'}${container?.cutOffFrom ? `, disconnected from ${container?.cutOffFrom}` : ''}`,
    ),
  };
}

/**
 * Checks that every server responds.
 * @returns the check, and the nodes that responded
 * @throws Cancelled
 */
async function proveAnswering(
  nodes: readonly NodeHandle[],
  signal: AbortSignal,
): Promise<{ readonly check: Check; readonly answering: readonly NodeHandle[] }> {
  const silent = new Set<NodeHandle>();
  const what = text('All running nodes respond');
  const check = await checkEach(what, nodes, { timeoutMs: PATIENCE_MS, signal }, async (node) => {
    try {
      const line = String(await node.connection.run(['PING']));
      silent.delete(node);
      return { ok: true, line };
    } catch (error) {
      silent.add(node);
      return { ok: false, line: errorMessage(error) };
    }
  });
  return { check, answering: nodes.filter((node) => !silent.has(node)) };
}

/** Number of nodes of each kind, including those that cannot be asked. */
interface ExpectedCounts {
  readonly data: number;
  readonly sentinels: number;
}

/** What is checked. */
interface Proven {
  readonly shape: Shape;
  readonly name: string;
  /** The name under which sentinels monitor its master; by default, `name`. */
  readonly masterName?: string | undefined;
  /** By default, the number of nodes passed. */
  readonly size?: ExpectedCounts;
  /** Set if sentinels must list no removed nodes. A topology is ready without that. */
  readonly isExact?: boolean;
}

/**
 * Runs all readiness checks for a topology's shape.
 * @param nodes the nodes to ask
 * @param writes whether to include checks that write, and delete what they wrote
 * @throws Cancelled
 */
export async function checkTopology(
  topology: Proven,
  nodes: readonly NodeHandle[],
  patienceMs: number,
  signal: AbortSignal,
  writes = true,
): Promise<Check[]> {
  if (nodes.length === 0) return [NO_NODES];
  const patience = { timeoutMs: patienceMs, signal };
  if (topology.shape === 'cluster') return proveCluster(nodes, patience, writes);
  const data = nodes.filter(isData);
  let master: NodeHandle | undefined;
  const one = await checkUntil(text('Exactly one node is master'), patience, async (transcript) => {
    const roles = await Promise.all(
      data.map(async (m) => {
        const reply = await transcript.run(m, ['ROLE']);
        return { m, role: String(Array.isArray(reply) ? reply[0] : reply) };
      }),
    );
    const masters = roles.filter((r) => r.role === 'master');
    master = masters.length === 1 ? masters[0]?.m : undefined;
    return { passed: master !== undefined, evidence: roles.map((r) => `${r.m.name}: ${r.role}`) };
  });
  const sentinels = nodes.filter((m) => m.role === 'sentinel');
  const { size = { data: data.length, sentinels: sentinels.length } } = topology;
  const watched = {
    name: topology.masterName ?? topology.name,
    master,
    replicas: size.data - 1,
    sentinels: size.sentinels,
    isExact: topology.isExact ?? false,
  };
  // Without a master, waiting does not help.
  const further = master ? patience : { timeoutMs: 0, signal };
  const checks = await Promise.all([
    master ? proveCopies(master, data, further, writes) : [],
    topology.shape === 'sentinel' ? proveSentinels(watched, sentinels, further, writes) : [],
  ]);
  return [one, ...checks.flat()];
}

/** Checks that the replicas have the master's data. Without a replica to ask, nothing is said about links. */
async function proveCopies(
  master: NodeHandle,
  data: readonly NodeHandle[],
  patience: Patience,
  writes: boolean,
): Promise<Check[]> {
  const replicas = data.filter((m) => m !== master);
  return Promise.all([
    ...(replicas.length > 0 ? [proveLinks(master, replicas, patience)] : []),
    ...(writes ? [proveWrite(master, replicas, undefined, patience)] : []),
  ]);
}
