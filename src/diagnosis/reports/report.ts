import pLimit from 'p-limit';
import { MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import type { Application } from '../../core/application';
import { readLogTail } from '../../core/docker/containers/logs';
import { hasImage } from '../../core/docker/images/images';
import type { ReportDocument } from '../../core/document';
import { parseDirectives } from '../../core/model/config/directives';
import { describeWithCause, Failure, throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hasContainer, requireContainer } from '../../core/model/topology';
import { type ExportedSentinelSettings, exportedSentinelSettingsOf } from '../../topologies/export/blueprint';
import { intendedSpec, withMissingNodes } from '../../topologies/export/current-spec';
import { specToExport } from '../../topologies/export/export';
import { buildManualSetupGuide, type ManualSetupGuide } from '../../topologies/export/wiring';
import { queryTopology } from '../../topologies/find-topologies';
import { readServerVersion } from '../../topologies/servers/inspect-image';
import { verifyAndDiagnose } from '../findings/verify';
import type { NodeWithDetails } from './explained-config';
import { readNodeDetails } from './node-report';
import {
  type SentinelLogEvents,
  type TopologySetup,
  topologyReportDocument,
  topologySetupDocument,
} from './topology-reports';

/** Explains how a topology is set up. Only reads, and works with stopped nodes too. @throws Failure, Cancelled */
export async function explainTopology(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<ReportDocument> {
  return topologySetupDocument(await readTopologySetup(app, topologyId, operation));
}

/**
 * Verifies a topology and writes up its setup, the checks and its failovers. Failed checks are part of the report.
 * @param allowsWrites whether test keys may be written
 * @throws Failure, Cancelled
 */
export async function verifyAndReportTopology(
  app: Application,
  topology: TopologySnapshot,
  allowsWrites: boolean,
  operation: OperationContext,
): Promise<{ readonly document: ReportDocument; readonly passed: boolean }> {
  const { checks, failoverConditions: conditions } = await verifyAndDiagnose(
    app,
    topology,
    allowsWrites,
    operation,
  );
  const setup = await readTopologySetup(app, topology.id, operation);
  // This also fetches what other windows and commands have recorded.
  await app.activity.findLosses(topology.id);
  await app.activity.whenIdle();
  const activity = app.activity.latestEntries(topology.id, MAX_ACTIVITY_ENTRIES);
  const sentinels = setup.topology.nodes.filter(
    (node) => node.intendedRole === 'sentinel' && hasContainer(node),
  );
  const sentinelLogs = await Promise.all(
    sentinels.map((node) => readSentinelEvents(app, node, operation.signal)),
  );
  throwIfCancelled(operation.signal);
  return {
    document: topologyReportDocument(setup, {
      checks,
      failoverConditions: conditions,
      wereWritesAllowed: allowsWrites,
      activity,
      sentinelLogs,
    }),
    passed: checks.every(({ outcome }) => outcome === 'passed'),
  };
}

const MAX_CONCURRENT_READS = 6;

async function readTopologySetup(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<TopologySetup> {
  const snapshot = await queryTopology(app, topologyId);
  const isPartial = snapshot.spec && snapshot.state === 'partial';
  const topology = isPartial
    ? { ...snapshot, spec: await specToExport({ monitor: app.monitor, topology: snapshot, operation }) }
    : snapshot;
  operation.reportStep(text('Reading the configuration of {0}', topology.name));
  const nodes = await pLimit(MAX_CONCURRENT_READS).map(topology.nodes.filter(hasContainer), async (node) => {
    throwIfCancelled(operation.signal);
    return { node, ...(await readNodeDetails(app.monitor, node)) };
  });
  const wiring = await readConnectionSteps(app, topology, nodes, operation.signal);
  throwIfCancelled(operation.signal);
  return { readAt: app.monitor.now(), topology, nodes, manualSetupGuide: wiring };
}

async function readConnectionSteps(
  { monitor }: Application,
  topology: TopologySnapshot,
  nodes: readonly NodeWithDetails[],
  signal: AbortSignal,
): Promise<ManualSetupGuide | undefined> {
  const image = nodes[0]?.node.container?.image ?? topology.spec?.image;
  // How other servers log in to each other, and under which addresses, is up to whoever created them.
  if (topology.origin !== 'created' || image === undefined) return undefined;
  const engine = await monitor.connect();
  // A prune may have removed it along with the containers.
  if (nodes.length === 0 && !(await hasImage(engine, image, signal))) return undefined;
  const serverVersion = await readServerVersion(engine, image, signal);
  return buildManualSetupGuide(
    withMissingNodes(topology),
    serverVersion,
    readSavedSentinelSettings(nodes, exportedSentinelSettingsOf(topology, intendedSpec(topology))),
  );
}

/** A sentinel saves every change to its settings, and leaves out those that have the default value. */
function readSavedSentinelSettings(
  nodes: readonly NodeWithDetails[],
  plannedSettings: ExportedSentinelSettings,
): ExportedSentinelSettings {
  const { masterName } = plannedSettings;
  for (const { configFile: file } of nodes) {
    const lines = parseDirectives(file?.content ?? '');
    const masterLines = lines.filter(([first, , name]) => first === 'sentinel' && name === masterName);
    const values = new Map(masterLines.map((args) => [args[1], Number(args.at(-1))]));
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
  return plannedSettings;
}

const MAX_LOG_LINES = 500;

const MAX_EVENTS = 40;

/** Matches an event such as `# +sdown master …`, but not `+set`, in which older versions log passwords. */
const SENTINEL_EVENT_PATTERN = / [#*] (?!\+set )[+-][a-z]/;

async function readSentinelEvents(
  { monitor }: Application,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<SentinelLogEvents> {
  try {
    const log = await readLogTail(await monitor.connect(), requireContainer(node).id, MAX_LOG_LINES, signal);
    const events = log.split(/\r?\n/).filter((line) => SENTINEL_EVENT_PATTERN.test(line));
    return { node: node.name, events: events.slice(-MAX_EVENTS) };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { node: node.name, whyUnreadable: describeWithCause(error) };
  }
}
