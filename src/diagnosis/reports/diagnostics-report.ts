import type { Application } from '../../core/application';
import { type Document, markdownText, note, rows, type Section, type SectionPart } from '../../core/document';
import { hidesFindings } from '../../core/model/exercise-steps';
import { describeNode, describeShape } from '../../core/model/health/describe';
import { diagnosedHealth } from '../../core/model/health/topology-health';
import { CLIENT_PLACES, type ClientAccess, type ClientPlace } from '../../core/model/observed/client-access';
import { repairText } from '../../core/model/rules/repair-text';
import type { Finding, FindingSeverity } from '../../core/model/rules/rule';
import { groupWithSymptoms, sayOnce } from '../../core/model/rules/symptoms';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { sourceCan } from '../../core/model/sources';
import { render, type Text, type Translate, text } from '../../core/model/text';
import { hostOf, viewsOf } from '../../core/model/topology';
import { getOrCreate, groupBy } from '../../core/model/util/collections';
import { accessStatement, CURE_FOR, cureParts, failingPlace, SHUT_OUT } from '../client-access/client-access';
import type { Diagnosis } from '../findings/diagnose';
import { describeGaps } from '../findings/inputs';
import { conditionSections } from './verify-report';

/** When and with what a diagnosis was made. */
interface DiagnosedAt extends Partial<Pick<Diagnosis, 'gaps' | 'conditions' | 'access'>> {
  /** ms since 1970. */
  readonly now: number;
  readonly engine: string;
  readonly extension: string;
  /** Where the user's client is, if they have said so. */
  readonly client?: ClientPlace | undefined;
}

/**
 * A Markdown report with everything someone needs to help: versions, nodes, roles, findings with their evidence, and
 * what each sentinel and each cluster node reports. Contains no secrets.
 */
export function diagnosticsReport(
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  at: DiagnosedAt,
  translate?: Translate,
): string {
  const made = `${new Date(at.now).toISOString()} · ${at.engine} · Topology Lab ${at.extension}`;
  const found = groupWithSymptoms(findings, snapshot.nodes)
    .flatMap(({ causes, symptoms }) => [causes, ...symptoms])
    .flatMap((alike) => findingParts(alike, snapshot));
  const notChecked = describeGaps(at.gaps ?? []);
  const { sentence } = diagnosedHealth(snapshot, findings);
  const failing = failingPlace(at.access, at.client);
  const none = hidesFindings(snapshot)
    ? text('Findings are hidden in this exercise')
    : text('Nothing found.');
  const document: Document = {
    heading: snapshot.name,
    lead: [
      text('{0} · {1}', describeShape(snapshot), made),
      failing ? text('{0}; {1}', sentence, SHUT_OUT[failing]) : sentence,
      ...(notChecked ? [notChecked] : []),
    ],
    sections: [
      { title: text('Findings'), parts: found.length > 0 ? found : [note(none)] },
      ...(at.access ? accessSections(at.access, at.client) : []),
      ...conditionSections(at.conditions),
      { title: text('Nodes'), parts: [nodeTable(snapshot)] },
      ...sentinelSections(snapshot),
      ...clusterSections(snapshot),
    ],
  };
  return markdownText(document, (words) => render(words, translate));
}

const SIGNS: Readonly<Record<FindingSeverity, string>> = { error: '✖', warning: '▲', info: '•' };

const verbatim = (words: string | number): Text => text('{0}', words);

function findingParts(alike: readonly [Finding, ...Finding[]], { nodes }: TopologySnapshot): SectionPart[] {
  const [{ severity, why, rule, causedBy }] = alike;
  const remedies = alike.map(({ remedy, commands }): SectionPart[] => [
    note(text('{0} {1}', '→', remedy.kind === 'advice' ? remedy.text : repairText(remedy.repair, nodes))),
    ...(commands ? [{ kind: 'lines', lines: commands } as const] : []),
  ]);
  return [
    {
      kind: 'heading',
      title: text('{0} {1}', causedBy === undefined ? SIGNS[severity] : '↳', sayOnce(alike, nodes)),
    },
    note(text('{0} ({1})', why, rule)),
    rows(
      ...alike.flatMap(({ evidence }) => evidence).map(({ node, words }) => [verbatim(node), words] as const),
    ),
    ...groupBy(remedies, (parts) => JSON.stringify(parts)).flatMap(([parts]) => parts),
  ];
}

function accessSections(access: ClientAccess, named: ClientPlace | undefined): Section[] {
  const answers = {
    title: text('Can a client connect?'),
    parts: CLIENT_PLACES.map((place) => note(accessStatement(access, place))),
  };
  const place = named ?? failingPlace(access);
  const cure = place && access[place].cure;
  if (!cure) return [answers];
  const parts = cureParts(cure).flatMap(({ what, lines }): SectionPart[] =>
    lines.length > 0 ? [note(what), { kind: 'lines', lines }] : [note(what)],
  );
  return [answers, { title: CURE_FOR[place], parts }];
}

const nodeTable = (snapshot: TopologySnapshot): SectionPart => ({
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
    const facts = [server(node), `${hostOf(node) ?? '–'}:${node.port}`, publishedPort, status, image];
    return [verbatim(node.name), describeNode(node, snapshot), ...facts.map(verbatim)];
  }),
});

const replySection = (command: string, lines: readonly string[]): Section => ({
  title: verbatim(command),
  parts: [{ kind: 'lines', lines }],
});

function server({ answer }: NodeSnapshot): string {
  return 'server' in answer ? `${answer.server.product} ${answer.server.version}` : '–';
}

function sentinelSections({ nodes }: TopologySnapshot): Section[] {
  const lines = nodes.flatMap((node) =>
    viewsOf(node).map((v) =>
      [
        `${node.name}: ${v.masterName} ${v.masterIp}:${v.masterPort} ${v.flags.join(',')}`,
        `quorum ${v.quorum}, epoch ${v.configEpoch}, replicas ${v.replicas.length}`,
        `sentinels ${v.otherSentinels.length + 1}; ${v.quorumVerdict}`,
      ].join('; '),
    ),
  );
  return lines.length === 0 ? [] : [replySection('SENTINEL MASTER', lines)];
}

/** CLUSTER NODES as each node reports it. Nodes with the same view share a block. */
function clusterSections({ nodes }: TopologySnapshot): Section[] {
  const sayings = new Map<string, string[]>();
  for (const { name, answer } of nodes) {
    const view = answer.kind === 'data' ? answer.cluster : undefined;
    if (!view) continue;
    const open = view.open.map((o) => `[${o.slot}-${o.kind === 'migrating' ? '>' : '<'}-${o.peerId}]`);
    const lines = view.peers.map((p) => peerLine(p, p.id === view.myId ? open : []));
    getOrCreate(sayings, lines.sort().join('\n'), () => []).push(`${name}: cluster_state:${view.state}`);
  }
  return [...sayings].map(([said, names]) =>
    replySection(`CLUSTER NODES (${names.join(', ')})`, said.split('\n')),
  );
}

function peerLine(p: ClusterPeer, open: readonly string[]): string {
  const flags = p.flags.filter((f) => f !== 'myself').join(',');
  const slots = p.slots.map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`));
  const host = p.hostname === undefined ? '' : `,${p.hostname}`;
  const link = p.linkConnected ? 'connected' : 'disconnected';
  return [
    `${p.id} ${p.ip}:${p.port}@${p.busPort}${host}`,
    flags,
    p.masterId ?? '-',
    p.configEpoch,
    link,
    ...slots,
    ...open,
  ].join(' ');
}

/** Everything that somebody who helps needs to know, as Markdown without secrets. */
export function reportOf(
  { monitor, version }: Application,
  { topology, findings, gaps, conditions, access }: Diagnosis,
  translate?: Translate,
  client?: ClientPlace,
): string {
  const { engine } = monitor.store;
  const namespace = topology.nodes.find(({ pod }) => pod)?.pod?.namespace;
  const on = !sourceCan(topology, 'containers')
    ? namespace
      ? `Kubernetes, namespace ${namespace}`
      : 'watched by address'
    : engine.kind === 'ready'
      ? `Docker ${engine.version} (${engine.name})`
      : '';
  const at = { now: monitor.now(), engine: on, extension: version, gaps, conditions, access, client };
  return diagnosticsReport(topology, findings, at, translate);
}
