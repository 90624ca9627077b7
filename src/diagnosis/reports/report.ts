import pLimit from 'p-limit';
import { MAX_ENTRIES } from '../../core/activity/timeline';
import type { Application } from '../../core/application';
import { readLogTail } from '../../core/docker/containers/logs';
import { hasImage } from '../../core/docker/images/images';
import type { Document } from '../../core/document';
import { directivesIn } from '../../core/model/config/directives';
import { Failure, throwIfCancelled, withCause } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, hasContainer } from '../../core/model/topology';
import { type SentinelSettings, sentinelSettings } from '../../topologies/export/blueprint';
import { intendedSpec, withMissingNodes } from '../../topologies/export/current-spec';
import { specToExport } from '../../topologies/export/export';
import { type Wiring, wiringOf } from '../../topologies/export/wiring';
import { queryTopology } from '../../topologies/find-topologies';
import { serverVersionOf } from '../../topologies/servers/inspect-image';
import { verifyAndDiagnose } from '../findings/verify';
import type { ReadNode } from './explained-config';
import { readNode } from './node-report';
import { reportDocument, type SentinelLog, type Setup, setupDocument } from './topology-reports';

/** Explains how a topology is set up. Only reads, and works with stopped nodes too. @throws Failure, Cancelled */
export async function explainTopology(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<Document> {
  return setupDocument(await readSetup(app, topologyId, operation));
}

/**
 * Verifies a topology and writes up its setup, the checks and its failovers. Failed checks are part of the report.
 * @param writes whether test keys may be written
 * @throws Failure, Cancelled
 */
export async function reportTopology(
  app: Application,
  topology: TopologySnapshot,
  writes: boolean,
  operation: OperationContext,
): Promise<{ readonly document: Document; readonly passed: boolean }> {
  const { checks, conditions } = await verifyAndDiagnose(app, topology, writes, operation);
  const setup = await readSetup(app, topology.id, operation);
  // This also fetches what other windows and commands have recorded.
  await app.timeline.findLosses(topology.id);
  await app.timeline.dated();
  const activity = app.timeline.latest(topology.id, MAX_ENTRIES);
  const sentinels = setup.topology.nodes.filter((node) => node.intended === 'sentinel' && hasContainer(node));
  const sentinelLogs = await Promise.all(sentinels.map((node) => readEvents(app, node, operation.signal)));
  throwIfCancelled(operation.signal);
  return {
    document: reportDocument(setup, { checks, conditions, writes, activity, sentinelLogs }),
    passed: checks.every(({ outcome }) => outcome === 'passed'),
  };
}

const AT_A_TIME = 6;

async function readSetup(app: Application, topologyId: string, operation: OperationContext): Promise<Setup> {
  const found = await queryTopology(app, topologyId);
  const isPartial = found.spec && found.state === 'partial';
  const topology = isPartial ? { ...found, spec: await specToExport(app.monitor, found, operation) } : found;
  operation.step(text('Reading the configuration of {0}', topology.name));
  const nodes = await pLimit(AT_A_TIME).map(topology.nodes.filter(hasContainer), async (node) => {
    throwIfCancelled(operation.signal);
    return { node, ...(await readNode(app.monitor, node)) };
  });
  const wiring = await readWiring(app, topology, nodes, operation.signal);
  throwIfCancelled(operation.signal);
  return { at: app.monitor.now(), topology, nodes, wiring };
}

async function readWiring(
  { monitor }: Application,
  topology: TopologySnapshot,
  nodes: readonly ReadNode[],
  signal: AbortSignal,
): Promise<Wiring | undefined> {
  const image = nodes[0]?.node.container?.image ?? topology.spec?.image;
  // How other servers log in to each other, and under which addresses, is up to whoever created them.
  if (topology.origin !== 'created' || image === undefined) return undefined;
  const engine = await monitor.connect();
  // A prune may have removed it along with the containers.
  if (nodes.length === 0 && !(await hasImage(engine, image, signal))) return undefined;
  const server = await serverVersionOf(engine, image, signal);
  return wiringOf(
    withMissingNodes(topology),
    server,
    savedSettings(nodes, sentinelSettings(topology, intendedSpec(topology))),
  );
}

/** A sentinel saves every change to its settings, and leaves out those that have the default value. */
function savedSettings(nodes: readonly ReadNode[], planned: SentinelSettings): SentinelSettings {
  const { masterName } = planned;
  for (const { file } of nodes) {
    const lines = directivesIn(file?.content ?? '');
    const own = lines.filter(([first, , name]) => first === 'sentinel' && name === masterName);
    const values = new Map(own.map((words) => [words[1], Number(words.at(-1))]));
    const quorum = values.get('monitor');
    if (quorum === undefined) continue;
    return {
      masterName,
      quorum,
      downAfterMs: values.get('down-after-milliseconds') ?? 30_000,
      failoverTimeoutMs: values.get('failover-timeout') ?? 180_000,
      parallelSyncs: values.get('parallel-syncs') ?? 1,
    };
  }
  return planned;
}

const LOG_LINES = 500;

const MAX_EVENTS = 40;

/** Such as `# +sdown master …`. Older versions log passwords in `+set`. */
const EVENT = / [#*] (?!\+set )[+-][a-z]/;

async function readEvents(
  { monitor }: Application,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<SentinelLog> {
  try {
    const log = await readLogTail(await monitor.connect(), containerOf(node).id, LOG_LINES, signal);
    const events = log.split(/\r?\n/).filter((line) => EVENT.test(line));
    return { node: node.name, events: events.slice(-MAX_EVENTS) };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { node: node.name, unread: withCause(error) };
  }
}
