import { type DisplayRole, discoveredCapabilities, nodeCapabilities } from '../../../core/model/capabilities';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { areAllNodesStopped } from '../../../core/model/container-capabilities';
import { shortId } from '../../../core/model/format';
import {
  describeNode,
  describeRoleInRow,
  describeShapeAndRoleCounts,
  describeTopologyInRow,
  describeUnusualNodeState,
} from '../../../core/model/health/describe';
import { explainNodeSymptomByOperations } from '../../../core/model/health/explained';
import {
  awaitsFirstPollResult,
  awaitsFirstPollResults,
  isNotResponding,
  nodeHealth,
} from '../../../core/model/health/node-health';
import { reportsMasterDown } from '../../../core/model/health/outage';
import {
  displayStateOf,
  isMissingMasterExpected,
  isWarningOrError,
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
import { type Text, text } from '../../../core/model/text';
import {
  byShardAndIndex,
  nodeAddressOf,
  observedRole,
  requiresClientCertificates,
  type Shard,
  shardNodesOf,
  topologyStructure,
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
  /** Starts expanded. It is expandable even while it is empty, because VS Code expands a row only when it first sees it. */
  readonly open?: true;
  /** The row shows only that a node has not replied since its start, which it usually does at once. */
  readonly awaitsFirstReply?: true;
  /** The icon of a group, an eye by default; or what replaces the spinner of a pending row. */
  readonly icon?: string;
  /** Replaces the check mark of a healthy row. */
  readonly healthyIcon?: string;
  /** The command that a click runs on the row, which then expands only by its arrow, a double click or the keyboard. */
  readonly click?: { readonly command: CommandId; readonly title: string; readonly options?: object };
}

/**
 * A row and the rows below it. Its id contains no state, so a change of state keeps the row selected and expanded.
 * Commands receive the id: for topologies and nodes it is their own.
 */
export interface TreeRow {
  readonly id: string;
  readonly appearance: TreeRowAppearance;
  readonly children: readonly TreeRow[];
  /** Whether the rows below it are to keep this order. */
  readonly isOrderSettled?: boolean;
}

/** A row that never has others below it. */
export const leafRow = (id: string, appearance: TreeRowAppearance): TreeRow => ({
  id,
  appearance,
  children: [],
});

/** Appends findings to a tooltip as a list, with symptoms beneath their cause. */
function withFindings(tooltip: string, findings: readonly Finding[]): string {
  const items = findings.map(
    ({ causedBy, what }) => `${causedBy === undefined ? '' : '  '}- ${escapeMarkdown(localize(what))}`,
  );
  return items.length === 0 ? tooltip : `${tooltip}\n\n${items.join('\n')}`;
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

const ROLE_ICONS: Readonly<Record<DisplayRole, string>> = {
  master: 'star-full',
  replica: 'copy',
  sentinel: 'eye',
};

/** The row of a node, with its findings. A sentinel has no shard. */
function nodeRow(
  node: NodeSnapshot,
  shard: Shard | undefined,
  topology: TopologySnapshot,
  findings: readonly Finding[],
): TreeRow {
  const role = !shard ? 'sentinel' : node === shard.master ? 'master' : 'replica';
  const ownFindings = findings.filter(({ nodes }) => nodes.includes(node.id));
  const relatedFindings = findings.filter((f) =>
    ownFindings.some((own) => own === f || own.causedBy === f.id || own.id === f.causedBy),
  );
  const explanation = explainNodeSymptomByOperations(node, topology);
  const takeover = node.id === outageToDisplay(topology)?.successor?.id ? text('taking over') : undefined;
  const briefFinding = ownFindings.find((f) => f.messageWithoutNodes)?.messageWithoutNodes;
  const isMasterMissing = shard && !takeover && lacksMaster(shard, topology);
  const level = nodeLevelWithFindings(node.id, nodeHealthToDisplay(node, topology).level, ownFindings);
  const capabilities = nodeCapabilities(role, node, topology);
  // Side bars are narrow; the full text is in the tooltip.
  const descriptionParts = [
    describeRoleInRow(node, topology),
    takeover ?? briefFinding ?? explanation ?? describeUnusualNodeState(node),
    isOnCutOffSide(node, observedPartitionOf(topology)) && text('cut off'),
    isMasterMissing && text('no master'),
  ];
  const spokenParts = [
    isNotQueried(node) ? text('unknown') : HEALTH_LEVEL_LABELS[level],
    // The lag of a healthy replica is not drawn, and would have its row sent again after every write.
    explanation ?? describeNode(node, topology, { withLag: false }),
    takeover,
    isMasterMissing && text('no master'),
    ...ownFindings.map(({ what }) => what),
  ];
  return leafRow(node.id, {
    label: shortNodeName(node, topology),
    description: joinDistinct(descriptionParts, ' · '),
    level,
    healthyIcon: ROLE_ICONS[role],
    ...(!explanation && exerciseIcon(level, topology)),
    ...(isNotQueried(node) && { icon: 'question' }),
    ...(awaitsFirstPollResult(node) && { awaitsFirstReply: true }),
    tooltip: () => withFindings(nodeTooltip(node, topology), relatedFindings),
    context: capabilities.join(' '),
    spoken: `${node.name}, ${joinDistinct(spokenParts, ', ')}`,
    ...(capabilities.includes('inspectable') && { click: inspectNodeClickCommand() }),
  });
}

const joinDistinct = (parts: readonly (Text | false | undefined)[], separator: string): string =>
  [...new Set(parts.flatMap((part) => (part ? localize(part) : [])))].join(separator);

/** Whether a shard should have a master that responds, and is known to have none. */
const lacksMaster = (shard: Shard, topology: TopologySnapshot): boolean =>
  !shard.master &&
  !shard.replicas.every(isNotQueried) &&
  !awaitsFirstPollResults({ ...topology, nodes: shard.replicas }) &&
  !areAllNodesStopped(topology) &&
  !isMissingMasterExpected(shard, topology);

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
  appearance: { ...view, spoken: `${view.label}, ${view.description}` },
  children,
});

function sentinelsRow(
  sentinels: readonly NodeSnapshot[],
  topology: TopologySnapshot,
  findings: readonly Finding[],
): TreeRow {
  const view = {
    label: t('sentinels'),
    description: describeSentinelAgreement(sentinels, topology),
    context: 'sentinels',
  };
  const rows = sentinels.map((node) => nodeRow(node, undefined, topology, findings));
  return groupRow(`${topology.id}#sentinels`, view, rows);
}

/** A topology with everything in it, including its findings. */
export function topologyRow(topology: TopologySnapshot, allFindings: readonly Finding[] = []): TreeRow {
  const { health, findings, operationTitle } = displayStateOf(topology, allFindings);
  const { level, sentence } = health;
  const shapeDescription = localize(describeShapeAndRoleCounts(topology));
  const healthSentence = localize(sentence);
  const capabilities = editorCapabilities(topology);
  const { temporaryState: temporary } = topology;
  const temporaryLabels = temporary ? [localize(temporaryTopologyLabel(temporary))] : [];
  const state = localize(describeTopologyInRow(topology, level, findings, operationTitle));
  // While a node is down, the sentence changes with each step of a failover. The rows of the nodes say these steps.
  const spokenState =
    isWarningOrError(level) && topology.nodes.some(isNotResponding) ? state : healthSentence;
  return {
    id: topology.id,
    appearance: {
      label: topology.name,
      description: [...temporaryLabels, state].join(' · '),
      level,
      ...(!operationTitle && exerciseIcon(level, topology)),
      ...(level === 'pending' &&
        !operationTitle &&
        awaitsFirstPollResults(topology) && { awaitsFirstReply: true }),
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
        spokenState,
      ].join(', '),
      open: true,
      click: { command: 'redisTopologyLab.openDashboard', title: t('Open Dashboard') },
    },
    children: topology.state === 'creating' ? [] : topologyChildRows(topology, findings),
    isOrderSettled: !awaitsFirstPollResults(topology),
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

/** The data nodes are in the order of their creation, shard by shard, whatever their roles are now. */
function topologyChildRows(topology: TopologySnapshot, findings: readonly Finding[]): readonly TreeRow[] {
  const { shards, sentinels } = topologyStructure(topology);
  return [
    ...shards
      .flatMap((shard) => shardNodesOf(shard).map((node) => ({ node, shard })))
      .sort((a, b) => byShardAndIndex(a.node, b.node))
      .map(({ node, shard }) => nodeRow(node, shard, topology, findings)),
    ...(sentinels.length > 0 ? [sentinelsRow(sentinels, topology, findings)] : []),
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
