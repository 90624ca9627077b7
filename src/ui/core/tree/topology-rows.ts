import {
  areAllNodesStopped,
  type DisplayRole,
  discoveredCapabilities,
  nodeCapabilities,
} from '../../../core/model/capabilities';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { shortId } from '../../../core/model/format';
import {
  describeNode,
  describeNodeInRow,
  describeShapeAndRoleCounts,
  describeTopologyInRow,
} from '../../../core/model/health/describe';
import { explainNodeSymptomByOperations } from '../../../core/model/health/explained';
import { nodeHealth } from '../../../core/model/health/node-health';
import { reportsMasterDown } from '../../../core/model/health/outage';
import {
  orphanShardKey,
  type ReplicaChain,
  replicaChains,
  structureToDisplay,
} from '../../../core/model/health/replica-chains';
import {
  displayStateOf,
  isMissingMasterExpected,
  nodeHealthToDisplay,
  outageToDisplay,
} from '../../../core/model/health/shown-state';
import { isOnCutOffSide, observedPartitionOf } from '../../../core/model/health/sides';
import { needsRepair, nodeLevelWithFindings } from '../../../core/model/health/topology-health';
import { shortNodeName } from '../../../core/model/node-names';
import { type Finding, repairableFindings } from '../../../core/model/rules/rule';
import { formatSlots } from '../../../core/model/slot-ranges';
import type {
  HealthLevel,
  IntendedRole,
  JoiningNode,
  NodeSnapshot,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { isReadOnly } from '../../../core/model/sources';
import { joinTexts, type Text, text } from '../../../core/model/text';
import {
  nodeAddressOf,
  observedRole,
  requiresClientCertificates,
  type Shard,
  usesTls,
} from '../../../core/model/topology';
import { currentStepIndex } from '../../../learn/goals/exercise-steps';
import { temporaryTopologyLabel, temporaryTopologyWarning } from '../../../topologies/runs/temporary';
import type { CommandId } from '../../command-ids';
import { editorCapabilities } from '../editor-capabilities';
import { localize, t } from '../localize';

/**
 * Escapes text so that Markdown shows it verbatim, without links, images, HTML, table cells or line breaks.
 * `MarkdownString.appendText` would make every space non-breaking, so that sentences would never wrap.
 */
export function escapeMarkdown(plainText: string): string {
  return plainText.replace(/\s+/g, ' ').replace(/[!-/:-@[-`{-~]/g, '\\$&');
}

/** A two-column Markdown table of plain text; rows without a value are left out. */
export function markdownTable(
  title: string,
  rows: readonly (readonly [name: string, value: string | number | undefined])[],
): string {
  const lines = rows
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `| ${escapeMarkdown(name)} | ${escapeMarkdown(String(value))} |`);
  return [`**${escapeMarkdown(title)}**`, '', '| | |', '|:--|:--|', ...lines].join('\n');
}

/** How a row looks, as plain data so that two states can be compared. */
interface TreeRowAppearance {
  readonly label: string;
  readonly description?: string;
  /** Undefined for groups, which have no health of their own. */
  readonly level?: HealthLevel;
  /** Markdown; text from servers and engines is escaped. It is worked out when the mouse rests on the row. */
  readonly tooltip?: () => string;
  /** The row's type and possible actions, as words that the manifest's when clauses match. */
  readonly context: string;
  /** The label for screen readers. */
  readonly spoken: string;
  readonly open: boolean;
  /** The icon of a group, an eye by default; or what replaces the spinner of a pending row. */
  readonly icon?: string;
  /** Shown as expandable even while there are no rows below it. */
  readonly container?: true;
  /** The command that a click runs on the row, which then expands only by its arrow, a double click or the keyboard. */
  readonly click?: { readonly command: CommandId; readonly title: string; readonly options?: object };
}

/**
 * A row and the rows below it. Its id contains no state, so a change of state keeps the row selected and expanded. (A
 * row that gets its first children is the exception: the tree gives it a new item, so that it opens.) Commands receive
 * the id: for topologies and nodes it is their own.
 */
export interface TreeRow {
  readonly id: string;
  readonly appearance: TreeRowAppearance;
  readonly children: readonly TreeRow[];
}

/** A row that never has others below it. */
export const leafRow = (id: string, view: Omit<TreeRowAppearance, 'open'>): TreeRow => ({
  id,
  appearance: { ...view, open: false },
  children: [],
});

/** Appends findings to a tooltip as a list, with symptoms beneath their cause. */
function withFindings(tooltip: string, findings: readonly Finding[]): string {
  const items = findings.map(
    ({ causedBy, what }) => `${causedBy === undefined ? '' : '  '}- ${escapeMarkdown(localize(what))}`,
  );
  return items.length === 0 ? tooltip : `${tooltip}\n\n${items.join('\n')}`;
}

/** Adds the findings of nodes to their rows: to icon, description, tooltip and screen reader label. */
function decorateWithFindings(row: TreeRow, findings: readonly Finding[]): TreeRow {
  if (findings.length === 0) return row;
  const rowFindings = findings.filter((f) => f.nodes.includes(row.id));
  const children = row.children.map((child) => decorateWithFindings(child, findings));
  if (rowFindings.length === 0) return { ...row, children };
  const messages = rowFindings.map((f) => localize(f.what));
  const relatedFindings = findings.filter((f) =>
    rowFindings.some(
      (rowFinding) => rowFinding === f || rowFinding.causedBy === f.id || rowFinding.id === f.causedBy,
    ),
  );
  const briefFindingText = rowFindings.find((f) => f.messageWithoutNodes)?.messageWithoutNodes;
  const { appearance: view } = row;
  const baseLevel = view.level ?? 'ok';
  const level = nodeLevelWithFindings(row.id, baseLevel, rowFindings);
  return {
    ...row,
    appearance: {
      ...view,
      level,
      description: briefFindingText ? localize(briefFindingText) : view.description,
      tooltip: () => withFindings(view.tooltip?.() ?? '', relatedFindings),
      spoken: [
        view.spoken.replace(`, ${healthLevelLabel(baseLevel)},`, `, ${healthLevelLabel(level)},`),
        ...messages,
      ].join(', '),
    },
    children,
  };
}

const HEALTH_LEVEL_LABELS: Readonly<Record<HealthLevel, Text>> = {
  ok: text('healthy'),
  warning: text('needs attention'),
  error: text('has errors'),
  off: text('stopped'),
  pending: text('in progress'),
};

/** A health level in words, for those who cannot see the icon. */
export const healthLevelLabel = (level: HealthLevel): string => localize(HEALTH_LEVEL_LABELS[level]);

/** An exercise waits for the learner, whereas a spinner would tell the learner to wait. */
export const exerciseIcon = (level: HealthLevel, topology: TopologySnapshot): { readonly icon?: string } =>
  level === 'pending' && currentStepIndex(topology) !== undefined ? { icon: 'mortar-board' } : {};

/** A node that is not a member yet: it is being added, or its addition was interrupted. */
function joiningNodeRow(node: JoiningNode, topology: TopologySnapshot): TreeRow {
  const isAbandoned = node.state === 'abandoned';
  const level = isAbandoned ? 'warning' : 'pending';
  const description = isAbandoned ? t('not fully added') : t('being added');
  return leafRow(node.id, {
    label: shortNodeName(node, topology),
    description,
    level,
    context: isAbandoned ? 'joining abandoned leavable' : 'joining',
    spoken: [node.name, healthLevelLabel(level), description, topology.name].join(', '),
  });
}

const isNotQueried = ({ pollResult }: NodeSnapshot): boolean => pollResult.kind === 'notAsked';

/** The keyboard stays in the tree, to go on to the next node. */
const inspectNodeClickCommand = (): TreeRowAppearance['click'] => ({
  command: 'redisTopologyLab.inspect',
  title: t('Inspect Node'),
  options: { preserveFocus: true },
});

/** The row of a node; `displayRole` is the first word of its context value. */
function nodeRow(
  displayRole: DisplayRole,
  node: NodeSnapshot,
  topology: TopologySnapshot,
  children: readonly TreeRow[] = [],
): TreeRow {
  const explanation = explainNodeSymptomByOperations(node, topology);
  // The lag of a healthy replica is not drawn, and would have its row sent again after every write.
  const fullDescription = localize(explanation ?? describeNode(node, topology, { withLag: false }));
  const cutOffLabel = isOnCutOffSide(node, observedPartitionOf(topology)) ? text('cut off') : undefined;
  const shortDescription =
    explanation ?? joinTexts([describeNodeInRow(node) ?? [], cutOffLabel ?? []].flat(), ' · ');
  const capabilities = nodeCapabilities(displayRole, node, topology);
  const { level } = nodeHealthToDisplay(node, topology);
  return {
    id: node.id,
    appearance: {
      label: shortNodeName(node, topology),
      // Side bars are narrow; the full text is in the tooltip.
      description: shortDescription && localize(shortDescription),
      level,
      ...(!explanation && exerciseIcon(level, topology)),
      ...(isNotQueried(node) && { icon: 'question' }),
      tooltip: () => nodeTooltip(node, topology),
      context: capabilities.join(' '),
      spoken: [
        node.name,
        isNotQueried(node)
          ? t('unknown')
          : healthLevelLabel(explanation ? level : nodeHealth(node, topology).level),
        fullDescription,
      ].join(', '),
      open: true,
      ...(capabilities.includes('inspectable') && { click: inspectNodeClickCommand() }),
    },
    children,
  };
}

/** More ranges of slots would make a tooltip taller than a small window. */
const MAX_TOOLTIP_SLOT_RANGES = 40;

/** The container and health of a node, as a table. */
function nodeTooltip(node: NodeSnapshot, topology: TopologySnapshot): string {
  const { container, pod, pollResult } = node;
  const server = 'server' in pollResult ? pollResult.server : undefined;
  const role = observedRole(node);
  const { level, sentence } = nodeHealthToDisplay(node, topology);
  return markdownTable(node.name, [
    [t('State'), level === 'ok' && role === 'master' ? healthLevelLabel(level) : localize(sentence)],
    [t('Role'), role ? localize(ROLE_LABELS[role]) : describeUnknownRole(node, topology)],
    [t('Slots'), formatSlots(claimedSlotsOf(node), MAX_TOOLTIP_SLOT_RANGES)],
    [t('Pod'), pod && t('{0}, restarts: {1}', pod.status, pod.restartCount)],
    [t('Container'), container?.name ?? pod?.container],
    [t('Container id'), container && shortId(container.id)],
    [t('Machine'), container?.machine ?? pod?.machine],
    [container ? t('Container address') : t('Address'), nodeAddressOf(node)],
    [
      t('Published port'),
      // Engines report published ports only while the container is running.
      container?.publishedPort ?? (container?.state === 'running' ? t('not published') : undefined),
    ],
    [t('Image'), container?.image ?? pod?.image],
    [t('Server'), server && `${server.product} ${server.version}`],
    [t('Network'), container?.networkName],
    [t('Volume'), container?.volumeName],
  ]);
}

/** The role that a data node was created with says nothing after a failover. */
function describeUnknownRole(
  { intendedRole: intended, container }: NodeSnapshot,
  { origin }: TopologySnapshot,
): string {
  if (origin === 'created' && intended === 'sentinel') return localize(ROLE_LABELS[intended]);
  return container?.state === 'exited' ? t('no role while stopped') : t('unknown');
}

/** The replicas of a shard, and its data nodes whose role is unknown. */
function replicaRows(shard: Shard, topology: TopologySnapshot): TreeRow[] {
  const toRow = ({ node, subReplicas }: ReplicaChain): TreeRow =>
    nodeRow('replica', node, topology, subReplicas.map(toRow));
  return replicaChains(shard, topology).map(toRow);
}

const ROLE_LABELS: Readonly<Record<IntendedRole, Text>> = {
  master: text('master'),
  replica: text('replica'),
  sentinel: text('sentinel'),
};

/** How many sentinels agree on the master, or that it is down. */
function describeSentinelAgreement(sentinels: readonly NodeSnapshot[], topology: TopologySnapshot): string {
  if (sentinels.every(({ container }) => container?.state === 'exited')) return t('stopped');
  const lostMaster = outageToDisplay(topology)?.lostMaster;
  const reportingCount = sentinels.filter(reportsMasterDown).length;
  if (lostMaster && reportingCount > 0)
    return t(
      '{0} of {1} report that {2} is down',
      reportingCount,
      sentinels.length,
      shortNodeName(lostMaster, topology),
    );
  const agreeingCount = sentinels.filter((node) => nodeHealth(node, topology).level === 'ok').length;
  const notQueriedCount = sentinels.filter(isNotQueried).length;
  return notQueriedCount === 0
    ? t('{0} of {1} agree', agreeingCount, sentinels.length)
    : t('agreeing: {0}, not queried: {1}', agreeingCount, notQueriedCount);
}

/** A row that only holds others, and is initially collapsed. */
export const groupRow = (
  id: string,
  view: Pick<TreeRowAppearance, 'label' | 'description' | 'context' | 'icon'>,
  children: readonly TreeRow[],
): TreeRow => ({
  id,
  appearance: { ...view, spoken: `${view.label}, ${view.description}`, open: false },
  children,
});

function sentinelsRow(sentinels: readonly NodeSnapshot[], topology: TopologySnapshot): TreeRow {
  const view = {
    label: t('sentinels'),
    description: describeSentinelAgreement(sentinels, topology),
    context: 'sentinels',
  };
  const rows = sentinels.map((node) => nodeRow('sentinel', node, topology));
  return groupRow(`${topology.id}#sentinels`, view, rows);
}

/** Whether none of the shard's nodes has been queried, so that one of them may well be a master that responds. */
const isShardUnknown = ({ master, replicas }: Shard): boolean =>
  !master && replicas.every((node) => isNotQueried(node) || node.pollResult.kind === 'pending');

/** A master with its replicas below it, or a shard's nodes if none of them responds as master. */
function shardRow(shard: Shard, topology: TopologySnapshot): TreeRow {
  const replicas = replicaRows(shard, topology);
  if (shard.master) return nodeRow('master', shard.master, topology, replicas);
  const successor = outageToDisplay(topology)?.successor;
  const label = topology.shape === 'cluster' ? t('Shard without a master') : t('No master is responding');
  // If all nodes are stopped, no response is expected, and the rows below say so.
  const areAllStopped = shard.replicas.every((node) => nodeHealthToDisplay(node, topology).level === 'off');
  return {
    id: `${topology.id}#${shard.key}`,
    appearance: {
      label,
      level: areAllStopped ? 'off' : 'error',
      context: 'masterless',
      spoken: label,
      open: true,
    },
    children: replicas.map((row) => (row.id === successor?.id ? markAsTakingOver(row) : row)),
  };
}

function markAsTakingOver(row: TreeRow): TreeRow {
  const description = t('taking over');
  return {
    ...row,
    appearance: { ...row.appearance, description, spoken: `${row.appearance.spoken}, ${description}` },
  };
}

/** A topology with everything in it, including its findings. */
export function topologyRow(topology: TopologySnapshot, allFindings: readonly Finding[] = []): TreeRow {
  const state = displayStateOf(topology, allFindings);
  const { findings, operationTitle } = state;
  const { level, sentence } = state.health;
  const shapeDescription = localize(describeShapeAndRoleCounts(topology));
  const healthSentence = localize(sentence);
  const capabilities = editorCapabilities(topology);
  const { temporaryState: temporary } = topology;
  const temporaryLabels = temporary ? [localize(temporaryTopologyLabel(temporary))] : [];
  return {
    id: topology.id,
    appearance: {
      label: topology.name,
      description: [
        ...temporaryLabels,
        localize(describeTopologyInRow(topology, level, findings, operationTitle)),
      ].join(' · '),
      level,
      ...(!operationTitle && exerciseIcon(level, topology)),
      tooltip: () => withFindings(topologyTooltip(topology, healthSentence, shapeDescription), findings),
      context: [
        'topology',
        topology.shape,
        ...capabilities,
        ...discoveredCapabilitiesOfNodes(topology),
        ...(!isReadOnly(topology) && repairableFindings(findings).length > 0 ? ['repairable'] : []),
        ...(needsRepair(topology, findings) ? ['broken'] : []),
      ].join(' '),
      spoken: [
        topology.name,
        ...temporaryLabels,
        shapeDescription,
        healthLevelLabel(level),
        healthSentence,
      ].join(', '),
      open: true,
      container: true,
      click: { command: 'redisTopologyLab.openDashboard', title: t('Open Dashboard') },
    },
    children: topologyChildRows(topology).map((row) => decorateWithFindings(row, findings)),
  };
}

function topologyTooltip(topology: TopologySnapshot, health: string, shape: string): string {
  const { name, origin, nodes, temporaryState: temporary } = topology;
  const images = new Set(nodes.flatMap(({ container }) => container?.image || []));
  return markdownTable(name, [
    [t('State'), health],
    [t('Shape'), shape],
    [t('Temporary'), temporary && localize(temporaryTopologyWarning(temporary))],
    [t('Image'), [...images].join(', ')],
    [t('Created by'), origin === 'discovered' ? t('someone else; discovered on this engine') : undefined],
    [t('TLS'), describeTls(topology)],
    [t('Network'), nodes.find((node) => node.container?.networkName)?.container?.networkName],
  ]);
}

/** Empty until the nodes have first been queried: their roles decide where they appear, and rows would jump. */
function topologyChildRows(topology: TopologySnapshot): readonly TreeRow[] {
  const pendingNodes = topology.nodes.filter((node) => node.pollResult.kind === 'pending');
  const runningNodes = topology.nodes.filter((node) =>
    node.container ? node.container.state === 'running' : !isNotQueried(node),
  );
  if (
    topology.state === 'creating' ||
    (pendingNodes.length > 0 && pendingNodes.length >= runningNodes.length)
  )
    return [];
  const { shards, sentinels } = structureToDisplay(topology);
  return [
    ...shards.flatMap((shard) =>
      isShardUnknown(shard) ||
      areAllNodesStopped(topology) ||
      shard.key === orphanShardKey(topology) ||
      (!shard.master && isMissingMasterExpected(shard, topology))
        ? replicaRows(shard, topology)
        : shardRow(shard, topology),
    ),
    ...(sentinels.length > 0 ? [sentinelsRow(sentinels, topology)] : []),
    ...(topology.joiningNodes ?? []).map((node) => joiningNodeRow(node, topology)),
  ];
}

/**
 * Topologies created with TLS accept nothing else. Discovered ones may also accept connections without TLS, which this
 * extension does not use then.
 */
function describeTls(topology: TopologySnapshot): string | undefined {
  if (requiresClientCertificates(topology)) return t('with client certificates');
  if (!usesTls(topology)) return undefined;
  return topology.spec?.tls ? t('required') : t('server certificate only');
}

/** The actions that at least one node offers because it was discovered, not created here. */
function discoveredCapabilitiesOfNodes(topology: TopologySnapshot): ReadonlySet<string> {
  return new Set(topology.nodes.flatMap((node) => discoveredCapabilities(node, topology)));
}
