import { displayRoleOf, nodeCapabilities } from '../../src/core/model/capabilities';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { formatBytes } from '../../src/core/model/format';
import { describeNode, describeUnusualNodeState } from '../../src/core/model/health/describe';
import { containerExitCode } from '../../src/core/model/health/outage';
import { awaitsManualSetup } from '../../src/core/model/manual-mode';
import { shortNodeName } from '../../src/core/model/node-names';
import { peerReportOn } from '../../src/core/model/poll-results/peer-reports';
import { countSlots } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { lagBytes, masterOf, nodeAddressOf, observedRole } from '../../src/core/model/topology';
import { keyPathBadge } from '../console/key-path';
import { formatLocalNumber, localize, t } from '../l10n';
import { currentSlotMovePlan } from '../migration/draft';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { nodeSparkline } from '../throughput-chart';
import { iconButton, openContextMenu, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { healthLevelName } from '../widgets/status-icon';
import { onNodeClick } from './node-click';
import { consoleNodeIndicator, isShownAsDown, isStoppedWithTopology, nodeStateIcon } from './node-icons';

/**
 * A node's card. Its context menu has the node's actions.
 * @param indent 0 for a master, 1 for its replicas, and more for replicas of replicas
 */
export function nodeCard(node: NodeSnapshot, renderContext: RenderContext, indent = 0): VNode {
  const { snapshot, selectedNode, currentOutage: outage, pageActions } = renderContext;
  const { level } = renderContext.healthOf(node);
  const role = peerReportOn(node, snapshot)?.role ?? displayRoleOf(node);
  const isSuccessor = outage?.successor === node;
  const isNodeDown = isShownAsDown(node, snapshot);
  const isStoppedWithAll = isStoppedWithTopology(node, renderContext);
  const isActiveMaster = role === 'master' && !isNodeDown;
  const keyBadge = keyPathBadge(node, renderContext);
  const detailLines = [
    ...addressOrKeyBadgeLines(node, keyBadge, renderContext),
    // The header starts them all.
    ...(isStoppedWithAll
      ? []
      : withStartButton(cardDetailLines(node, renderContext, indent > 1), node, renderContext)),
  ];
  const classes = [
    'node',
    role,
    level,
    isActiveMaster && 'leads',
    isStoppedWithAll ? 'resting' : isNodeDown && 'down',
    isNodeDown && (renderContext.operationTitle || renderContext.health.level === 'off') && 'expected',
    selectedNode === node && 'sel',
    keyBadge && 'passed',
    isSuccessor && 'heir',
  ];
  const capabilities = nodeCapabilities(role, node, snapshot);
  return el(
    'li',
    {
      key: node.id,
      class: classes.filter(Boolean).join(' '),
      css: { '--indent': `${indent}` },
      // The manifest's `webview/context` menu entries match these.
      'data-vscode-context': JSON.stringify({
        webviewSection: 'node',
        redisNode: node.id,
        redisCan: capabilities.join(' '),
        preventDefaultContextMenuItems: true,
      }),
      on: {
        click: (event: MouseEvent) => {
          // Whoever selects an address to copy it does not mean to leave the console's node.
          if ((event.target as Element).matches('.address') && getSelection()?.isCollapsed === false) return;
          onNodeClick(event, node, renderContext);
        },
      },
    },
    isActiveMaster && icon('crown', 'crown'),
    nodeStateIcon(node, isActiveMaster, renderContext),
    el(
      'div',
      { class: 'top' },
      nameButton(node, renderContext),
      el('span', { class: 'role' }, cardRoleLabel(node, renderContext)),
      el('span', { class: 'right' }, isSuccessor ? t('taking over') : unusualStateLabel(node, renderContext)),
      el(
        'span',
        { class: 'tools' },
        // While the console is open, a click on the card must not open a terminal by accident.
        !renderContext.consoleNode &&
          capabilities.includes('reachable') &&
          iconButton(
            'terminal',
            t('Open redis-cli on {0}', node.name),
            (event) => {
              event.stopPropagation();
              pageActions.runCommand({ name: 'node', node: node.id, action: 'openCli' });
            },
            { kind: 'small', key: 'cli' },
          ),
        node.container &&
          iconButton('ellipsis', t('More actions on {0}', node.name), openContextMenu, {
            kind: 'small',
            key: 'menu',
          }),
      ),
    ),
    ...detailLines.map((line, i) => el('div', { key: `line ${i}`, class: 'more' }, ...line)),
    renderContext.consoleNode === node && consoleNodeIndicator(),
  );
}

/**
 * The address. A key's badge replaces it, so that the card keeps its size, unless a learner still needs the address.
 */
function addressOrKeyBadgeLines(
  node: NodeSnapshot,
  keyBadge: VNode | undefined,
  { snapshot, healthOf }: RenderContext,
): CardLines {
  if (keyBadge) return awaitsManualSetup(snapshot) ? [[addressLabel(node)], [keyBadge]] : [[keyBadge]];
  const { level } = healthOf(node);
  // A sentinel's card is narrow: with both its problem and its address, all cards would grow in a failover.
  const lacksRoomForAddress =
    !snapshot.exercise && node.pollResult.kind === 'sentinel' && level !== 'ok' && level !== 'off';
  return lacksRoomForAddress || nodeAddressOf(node) === undefined ? [] : [[addressLabel(node)]];
}

/** A node that does not respond has no role, unless the others name one. */
function cardRoleLabel(node: NodeSnapshot, { snapshot }: RenderContext): string {
  const role = peerReportOn(node, snapshot)?.role ?? observedRole(node);
  if (role === 'master') return t('master');
  return role === 'replica' ? t('replica') : '';
}

type CardLines = readonly (readonly VNodeChild[])[];

/** Adds a button to the first line of a node that is stopped. */
function withStartButton(
  detailLines: CardLines,
  node: NodeSnapshot,
  { pageActions, engineProblem, runningActionOf, runningDrill, snapshot }: RenderContext,
): CardLines {
  const isStartable = nodeCapabilities(displayRoleOf(node), node, snapshot).includes('startable');
  if (!isStartable || runningDrill?.victim === node.name) return detailLines;
  const start = (event: MouseEvent): void => {
    event.stopPropagation();
    pageActions.runCommand({ name: 'node', node: node.id, action: 'start' });
  };
  const button = textButton(t('Start Node'), start, {
    key: 'start',
    icon: 'debug-start',
    kind: 'second',
    title: t('Start {0}', node.name),
    disabled:
      engineProblem !== undefined || (runningActionOf(node.id) ?? runningActionOf())?.kind === 'running',
  });
  return [[...(detailLines[0] ?? []), button], ...detailLines.slice(1)];
}

function nameButton(
  node: NodeSnapshot,
  { snapshot, healthOf, structure, selectedNode }: RenderContext,
): VNode {
  const label = t(
    '{0}: {1} ({2})',
    node.name,
    localize(describeNode(node, snapshot)),
    healthLevelName(healthOf(node).level),
  );
  const firstNode = structure.shards[0]?.master ?? structure.shards[0]?.replicas[0] ?? structure.sentinels[0];
  const shortName = shortNodeName(node, snapshot);
  return el(
    'button',
    {
      class: shortName === node.name ? 'name' : 'name short',
      type: 'button',
      'data-node': node.id,
      'aria-label': snapshot.exercise ? `${label} ${nodeAddressOf(node) ?? ''}` : label,
      title: node.name,
      // Only one node is in the tab order; arrow keys move to the others (keys.ts).
      tabindex: (selectedNode ?? firstNode) === node ? '0' : '-1',
    },
    ...nodeNameParts(node, snapshot),
  );
}

/** All nodes start with the topology's name. If space is short, only the rest is shown, which tells them apart. */
export function nodeNameParts(
  { name, intendedRole: intended }: NodeSnapshot,
  snapshot: Pick<RenderContext['snapshot'], 'name'>,
): readonly VNodeChild[] {
  // In a topology called “sentinel”, only a number would be left.
  if (intended === 'sentinel' && /^[\d:]+$/.test(name.slice(snapshot.name.length + 1))) return [name];
  const prefix =
    ['-', '_'].map((separator) => snapshot.name + separator).find((one) => name.startsWith(one)) ?? '';
  return [prefix && el('span', { class: 'pre' }, prefix), name.slice(prefix.length)];
}

/** A node's state if it is unusual, short enough to fit beside its name. */
function unusualStateLabel(node: NodeSnapshot, { healthOf }: RenderContext): string {
  const unusualState = describeUnusualNodeState(node);
  // In these cases, a line of its own says the same at greater length.
  if (!unusualState || node.pollResult.kind === 'notAsked') return '';
  return node.pollResult.kind === 'data' && healthOf(node).sentence.key.startsWith(unusualState.key)
    ? ''
    : localize(unusualState);
}

/** A node's figures and, in a Swarm, its machine. */
function cardDetailLines(node: NodeSnapshot, renderContext: RenderContext, isChained: boolean): CardLines {
  const { machine, isMachineUnreachable: machineIsAway } = node.container ?? {};
  const source = isChained ? masterOf(node, renderContext.snapshot) : undefined;
  const sourceLines = source ? [[t('replica of {0}', shortNodeName(source, renderContext.snapshot))]] : [];
  const detailLines = [...sourceLines, ...statisticLines(node, renderContext)];
  // If it is away, the figures say so.
  if (machine === undefined || machineIsAway) return detailLines;
  const lastLine = node.pollResult.kind === 'data' ? (detailLines.at(-1) ?? []) : [];
  return [
    ...(lastLine.length > 0 ? detailLines.slice(0, -1) : detailLines),
    [...lastLine, el('span', {}, machine)],
  ];
}

/** A narrow card breaks the address before the colon, not inside the port. */
function addressLabel(node: NodeSnapshot): VNodeChild {
  const [host = '', port = ''] = (nodeAddressOf(node) ?? '').split(/(?=:\d+$)/);
  return el('span', { class: 'address' }, host, el('wbr', {}), port);
}

/** If the node has a problem, that replaces the first figures. */
function statisticLines(node: NodeSnapshot, renderContext: RenderContext): CardLines {
  const { pollResult, container } = node;
  const { level, sentence } = renderContext.healthOf(node);
  const problemLine =
    level !== 'ok' && level !== 'off'
      ? [el('span', { class: 'fails', title: localize(sentence) }, localize(sentence))]
      : undefined;
  if (pollResult.kind === 'sentinel') return problemLine ? [problemLine] : [];
  // The word beside the name says it all.
  if (container?.state === 'paused' || container?.state === 'created') return [];
  const reportedSlotCount = countSlots(peerReportOn(node, renderContext.snapshot)?.slots ?? []);
  if (reportedSlotCount > 0)
    return [[t('{0} slots', formatLocalNumber(reportedSlotCount))], [localize(sentence)]];
  if (pollResult.kind !== 'data') return [unreachableLine(node, localize(sentence))];
  const { replication, server, cluster } = pollResult;
  const offsetLabel = el('span', {}, t('offset {0}', formatLocalNumber(replication.offset)));
  if (replication.role === 'replica') {
    const lag = lagBytes(node, renderContext.snapshot);
    const linkText = lag ? t('{0} behind', formatBytes(lag)) : localize(sentence);
    const stateLine = problemLine ?? [level === 'ok' && el('span', {}, linkText)];
    // On a shard's card, the two would wrap and unwrap as the lag changes.
    return cluster ? [stateLine, [offsetLabel]] : [[...stateLine, offsetLabel]];
  }
  const keyCountLabel = t('{0} keys', formatLocalNumber(server.keyCount));
  const rateParts = renderContext.snapshot.exercise
    ? []
    : [
        el('span', { class: 'wide' }, t('{0}/s', formatLocalNumber(server.opsPerSecond))),
        nodeSparkline(node.id, renderContext),
      ];
  if (!cluster)
    return [
      problemLine
        ? [...problemLine, offsetLabel]
        : [el('span', {}, keyCountLabel), offsetLabel, ...rateParts],
    ];
  return [
    problemLine ?? [
      el('span', {}, slotCountLabel(node, renderContext)),
      el('span', { class: 'key-count' }, keyCountLabel),
    ],
    [offsetLabel, ...rateParts],
  ];
}

/** The line for a node that is not responding: how its container exited, or the reason. */
function unreachableLine({ container, pollResult }: NodeSnapshot, sentence: string): readonly VNodeChild[] {
  const code = containerExitCode(container);
  if (pollResult.kind !== 'unreachable') return [code === undefined ? sentence : t('exit code {0}', code)];
  const reason = pollResult.failure || pollResult.reason === 'cutOff' ? sentence : pollResult.cause;
  return [el('span', { class: 'fails', title: reason }, reason)];
}

/** How many slots a master has and, if a form is open, how many it would have. */
function slotCountLabel(node: NodeSnapshot, renderContext: RenderContext): string {
  const currentCount = countSlots(claimedSlotsOf(node));
  const plan = currentSlotMovePlan(renderContext);
  const plannedCount =
    typeof plan === 'object' && plan.kind === 'move'
      ? plan.slotCountChanges.find(({ id }) => id === node.id)?.after
      : undefined;
  return plannedCount === undefined || plannedCount === currentCount
    ? t('{0} slots', formatLocalNumber(currentCount))
    : t('{0} → {1} slots', formatLocalNumber(currentCount), formatLocalNumber(plannedCount));
}
