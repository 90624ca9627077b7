import type { Application } from '../../core/application';
import {
  nameValueReportPart,
  noteReportPart,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
  renderMarkdown,
} from '../../core/document';
import { describeNode, describeShapeCompactly } from '../../core/model/health/describe';
import { topologyHealthWithFindings } from '../../core/model/health/topology-health';
import {
  CLIENT_ORIGINS,
  type ClientAccess,
  type ClientOrigin,
} from '../../core/model/observed/client-access';
import { describeRepair } from '../../core/model/rules/repair-text';
import type { Finding, FindingSeverity } from '../../core/model/rules/rule';
import { describeFindingGroup, groupWithSymptoms } from '../../core/model/rules/symptoms';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { sourceHasAbility } from '../../core/model/sources';
import { render, type Text, type Translate, text } from '../../core/model/text';
import { hostOf, sentinelViewsOf } from '../../core/model/topology';
import { getOrCreate, groupBy } from '../../core/model/util/collections';
import {
  ACCESS_FIX_HEADINGS,
  accessFixSections,
  CANNOT_CONNECT_MESSAGES,
  describeClientAccess,
  findFailingClientLocation,
} from '../client-access/client-access';
import type { Diagnosis } from '../findings/diagnose';
import { describeUncheckedInputs } from '../findings/inputs';
import { failoverConditionSections } from './verify-report';

/** When and with what a diagnosis was made. */
interface DiagnosisReportContext
  extends Partial<Pick<Diagnosis, 'uncheckedInputs' | 'failoverConditions' | 'clientAccess'>> {
  /** ms since 1970. */
  readonly now: number;
  readonly engine: string;
  readonly extensionVersion: string;
  /** Where the user's client is, if they have said so. */
  readonly clientOrigin?: ClientOrigin | undefined;
}

/**
 * A Markdown report with everything someone needs to help: versions, nodes, roles, findings with their evidence, and
 * what each sentinel and each cluster node reports. Contains no secrets.
 */
export function renderDiagnosisMarkdown(
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  context: DiagnosisReportContext,
  translate?: Translate,
): string {
  const byline = `${new Date(context.now).toISOString()} · ${context.engine} · Topology Lab ${context.extensionVersion}`;
  const findingsParts = groupWithSymptoms(findings, snapshot.nodes)
    .flatMap(({ causes, symptoms }) => [causes, ...symptoms])
    .flatMap((similarFindings) => findingParts(similarFindings, snapshot));
  const notCheckedText = describeUncheckedInputs(context.uncheckedInputs ?? []);
  const { sentence } = topologyHealthWithFindings(snapshot, findings);
  const failingLocation = findFailingClientLocation(context.clientAccess, context.clientOrigin);
  const noFindingsText = snapshot.manualMode?.findingsObstacle?.what ?? text('Nothing found.');
  const document: ReportDocument = {
    heading: snapshot.name,
    introduction: [
      text('{0} · {1}', describeShapeCompactly(snapshot), byline),
      failingLocation ? text('{0}; {1}', sentence, CANNOT_CONNECT_MESSAGES[failingLocation]) : sentence,
      ...(notCheckedText ? [notCheckedText] : []),
    ],
    sections: [
      {
        title: text('Findings'),
        parts: findingsParts.length > 0 ? findingsParts : [noteReportPart(noFindingsText)],
      },
      ...(context.clientAccess ? accessSections(context.clientAccess, context.clientOrigin) : []),
      ...failoverConditionSections(context.failoverConditions),
      { title: text('Nodes'), parts: [nodeTable(snapshot)] },
      ...sentinelSections(snapshot),
      ...clusterSections(snapshot),
    ],
  };
  return renderMarkdown(document, (message) => render(message, translate));
}

const SEVERITY_ICONS: Readonly<Record<FindingSeverity, string>> = { error: '✖', warning: '▲', info: '•' };

const verbatimText = (value: string | number): Text => text('{0}', value);

function findingParts(
  similarFindings: readonly [Finding, ...Finding[]],
  { nodes }: TopologySnapshot,
): ReportPart[] {
  const [{ severity, why, rule, causedBy }] = similarFindings;
  const remedies = similarFindings.map(({ remedy, shellCommands: commands }): ReportPart[] => [
    noteReportPart(
      text('{0} {1}', '→', remedy.kind === 'advice' ? remedy.text : describeRepair(remedy.repair, nodes)),
    ),
    ...(commands ? [{ kind: 'lines', lines: commands } as const] : []),
  ]);
  return [
    {
      kind: 'heading',
      title: text(
        '{0} {1}',
        causedBy === undefined ? SEVERITY_ICONS[severity] : '↳',
        describeFindingGroup(similarFindings, nodes),
      ),
    },
    noteReportPart(text('{0} ({1})', why, rule)),
    nameValueReportPart(
      ...similarFindings
        .flatMap(({ evidence }) => evidence)
        .map(({ node, content: words }) => [verbatimText(node), words] as const),
    ),
    ...groupBy(remedies, (parts) => JSON.stringify(parts)).flatMap(([parts]) => parts),
  ];
}

function accessSections(access: ClientAccess, clientLocation: ClientOrigin | undefined): ReportSection[] {
  const accessSection = {
    title: text('Can a client connect?'),
    parts: CLIENT_ORIGINS.map((location) => noteReportPart(describeClientAccess(access, location))),
  };
  const locationToFix = clientLocation ?? findFailingClientLocation(access);
  const fix = locationToFix && access[locationToFix].suggestedFix;
  if (!fix) return [accessSection];
  const parts = accessFixSections(fix).flatMap(({ instruction: what, lines }): ReportPart[] =>
    lines.length > 0 ? [noteReportPart(what), { kind: 'lines', lines }] : [noteReportPart(what)],
  );
  return [accessSection, { title: ACCESS_FIX_HEADINGS[locationToFix], parts }];
}

const nodeTable = (snapshot: TopologySnapshot): ReportPart => ({
  kind: 'grid',
  head: [
    text('Node'),
    text('State'),
    text('Server'),
    text('Address'),
    text('Published port'),
    text('Container'),
    text('Image'),
  ],
  rows: snapshot.nodes.map((node) => {
    const { status = '–', image = '–' } = node.container ?? node.pod ?? {};
    const publishedPort = node.container?.publishedPort ?? '–';
    const cells = [describeServer(node), `${hostOf(node) ?? '–'}:${node.port}`, publishedPort, status, image];
    return [verbatimText(node.name), describeNode(node, snapshot), ...cells.map(verbatimText)];
  }),
});

const replySection = (command: string, lines: readonly string[]): ReportSection => ({
  title: verbatimText(command),
  parts: [{ kind: 'lines', lines }],
});

function describeServer({ pollResult }: NodeSnapshot): string {
  return 'server' in pollResult ? `${pollResult.server.product} ${pollResult.server.version}` : '–';
}

function sentinelSections({ nodes }: TopologySnapshot): ReportSection[] {
  const lines = nodes.flatMap((node) =>
    sentinelViewsOf(node).map((view) =>
      [
        `${node.name}: ${view.masterName} ${view.masterIp}:${view.masterPort} ${view.flags.join(',')}`,
        `quorum ${view.quorum}, epoch ${view.configEpoch}, replicas ${view.replicas.length}`,
        `sentinels ${view.otherSentinels.length + 1}; ${view.ckquorumReply}`,
      ].join('; '),
    ),
  );
  return lines.length === 0 ? [] : [replySection('SENTINEL MASTER', lines)];
}

/** CLUSTER NODES as each node reports it. Nodes with the same view share a block. */
function clusterSections({ nodes }: TopologySnapshot): ReportSection[] {
  const nodesByReply = new Map<string, string[]>();
  for (const { name, pollResult } of nodes) {
    const view = pollResult.kind === 'data' ? pollResult.cluster : undefined;
    if (!view) continue;
    const openSlotMarkers = view.open.map(
      (o) => `[${o.slot}-${o.kind === 'migrating' ? '>' : '<'}-${o.peerId}]`,
    );
    const lines = view.peers.map((p) => peerLine(p, p.id === view.myId ? openSlotMarkers : []));
    getOrCreate(nodesByReply, lines.sort().join('\n'), () => []).push(`${name}: cluster_state:${view.state}`);
  }
  return [...nodesByReply].map(([reply, names]) =>
    replySection(`CLUSTER NODES (${names.join(', ')})`, reply.split('\n')),
  );
}

function peerLine(peer: ClusterPeer, openSlotMarkers: readonly string[]): string {
  const flags = peer.flags.filter((f) => f !== 'myself').join(',');
  const slots = peer.slots.map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`));
  const host = peer.hostname === undefined ? '' : `,${peer.hostname}`;
  const link = peer.linkConnected ? 'connected' : 'disconnected';
  return [
    `${peer.id} ${peer.ip}:${peer.port}@${peer.busPort}${host}`,
    flags,
    peer.masterId ?? '-',
    peer.configEpoch,
    link,
    ...slots,
    ...openSlotMarkers,
  ].join(' ');
}

/** Returns a diagnosis as Markdown without secrets, with everything that somebody needs in order to help. */
export function buildDiagnosisReport(
  { monitor, version }: Application,
  { topology, findings, uncheckedInputs, failoverConditions: conditions, clientAccess: access }: Diagnosis,
  translate?: Translate,
  client?: ClientOrigin,
): string {
  const { engineStatus: engine } = monitor.store;
  const namespace = topology.nodes.find(({ pod }) => pod)?.pod?.namespace;
  const engineDescription = !sourceHasAbility(topology, 'containers')
    ? namespace
      ? `Kubernetes, namespace ${namespace}`
      : 'watched by address'
    : engine.kind === 'ready'
      ? `Docker ${engine.version} (${engine.name})`
      : '';
  const context = {
    now: monitor.now(),
    engine: engineDescription,
    extensionVersion: version,
    uncheckedInputs,
    failoverConditions: conditions,
    clientAccess: access,
    clientOrigin: client,
  };
  return renderDiagnosisMarkdown(topology, findings, context, translate);
}
