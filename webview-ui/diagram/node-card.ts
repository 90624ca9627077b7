import { peerReportOn } from '../../src/core/model/answers/peer-reports';
import { containerCapabilities, displayRoleOf, nodeCapabilities } from '../../src/core/model/capabilities';
import { ownSlots } from '../../src/core/model/cluster-facts';
import { formatBytes } from '../../src/core/model/format';
import { describeNode, describeUnusualState } from '../../src/core/model/health/describe';
import { containerExitCode } from '../../src/core/model/health/outage';
import { isBeingWired } from '../../src/core/model/manual-mode';
import { shortNodeName } from '../../src/core/model/node-names';
import { countSlots } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { lagBytes, masterOf, nodeAddressOf, observedRole } from '../../src/core/model/topology';
import { keyMark } from '../console/key-path';
import { formatNumber, localize, t } from '../l10n';
import { currentPlan } from '../migration/draft';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { nodeSparkline } from '../throughput-chart';
import { iconButton, openMenu, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { levelLabel } from '../widgets/marks';
import { consoleMark, isShownAsDown, isStoppedWithTopology, nodeMark } from './node-mark';

/**
 * A node's card. Clicking it shows the node's details; its context menu has the node's actions.
 * @param indent 0 for a master, 1 for its replicas, and more for replicas of replicas
 */
export function nodeCard(node: NodeSnapshot, scene: PageScene, indent = 0): VNode {
  const { snapshot, selected, outage, pageActions } = scene;
  const { level } = scene.healthOf(node);
  const role = peerReportOn(node, snapshot)?.role ?? displayRoleOf(node);
  const isSuccessor = outage?.heir === node;
  const isNodeDown = isShownAsDown(node, snapshot);
  const isStoppedWithAll = isStoppedWithTopology(node, scene);
  const isActiveMaster = role === 'master' && !isNodeDown;
  const keyMarker = keyMark(node, scene);
  const detailLines = [
    ...firstLines(node, keyMarker, scene),
    // The header starts them all.
    ...(isStoppedWithAll ? [] : withStartButton(cardDetailLines(node, scene, indent > 1), node, scene)),
  ];
  const classes = [
    'node',
    role,
    level,
    isActiveMaster && 'leads',
    isStoppedWithAll ? 'resting' : isNodeDown && 'down',
    isNodeDown && (scene.doing || scene.health.level === 'off') && 'expected',
    selected === node && 'sel',
    keyMarker && 'passed',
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
        click: ({ target }: MouseEvent) => {
          // Whoever selects an address to copy it does not mean to leave the console's node.
          if ((target as Element).matches('.address') && getSelection()?.isCollapsed === false) return;
          pageActions.showInSidePanel({ kind: 'node', id: node.id });
        },
      },
    },
    isActiveMaster && icon('crown', 'crown'),
    nodeMark(node, isActiveMaster, scene),
    el(
      'div',
      { class: 'top' },
      nameButton(node, scene),
      el('span', { class: 'role' }, cardRoleLabel(node, scene)),
      el('span', { class: 'right' }, isSuccessor ? t('taking over') : unusualStateLabel(node, scene)),
      el(
        'span',
        { class: 'tools' },
        // While the console is open, a click on the card must not open a terminal by accident.
        !scene.consoleNode &&
          capabilities.includes('reachable') &&
          iconButton(
            'terminal',
            t('Open redis-cli on {0}', node.name),
            (event) => {
              event.stopPropagation();
              pageActions.call({ name: 'node', node: node.id, action: 'openCli' });
            },
            { kind: 'small', key: 'cli' },
          ),
        node.container &&
          iconButton('ellipsis', t('More actions on {0}', node.name), openMenu, {
            kind: 'small',
            key: 'menu',
          }),
      ),
    ),
    ...detailLines.map((line, i) => el('div', { key: `line ${i}`, class: 'more' }, ...line)),
    scene.consoleNode === node && consoleMark(),
  );
}

/** The address. A key's mark takes its place, so that the card keeps its size, unless a learner still needs it. */
function firstLines(
  node: NodeSnapshot,
  keyMarker: VNode | undefined,
  { snapshot, healthOf }: PageScene,
): CardLines {
  if (keyMarker) return isBeingWired(snapshot) ? [[addressLabel(node)], [keyMarker]] : [[keyMarker]];
  const { level } = healthOf(node);
  // A sentinel's card is narrow: with both its problem and its address, all cards would grow in a failover.
  const isFull = !snapshot.exercise && node.answer.kind === 'sentinel' && level !== 'ok' && level !== 'off';
  return isFull || nodeAddressOf(node) === undefined ? [] : [[addressLabel(node)]];
}

/** A node that does not respond has no role, unless the others name one. */
function cardRoleLabel(node: NodeSnapshot, { snapshot }: PageScene): string {
  const role = peerReportOn(node, snapshot)?.role ?? observedRole(node);
  if (role === 'master') return t('master');
  return role === 'replica' ? t('replica') : '';
}

type CardLines = readonly (readonly Child[])[];

/** Adds a button to the first line of a node that is stopped. */
function withStartButton(
  detailLines: CardLines,
  node: NodeSnapshot,
  { pageActions, engineProblem, runningAction, runningDrill }: PageScene,
): CardLines {
  if (!containerCapabilities(node).includes('startable') || runningDrill?.victim === node.name)
    return detailLines;
  const start = (event: MouseEvent): void => {
    event.stopPropagation();
    pageActions.call({ name: 'node', node: node.id, action: 'start' });
  };
  const button = textButton(t('Start Node'), start, {
    key: 'start',
    icon: 'debug-start',
    kind: 'second',
    title: t('Start {0}', node.name),
    disabled: engineProblem !== undefined || (runningAction(node.id) ?? runningAction())?.kind === 'running',
  });
  return [[...(detailLines[0] ?? []), button], ...detailLines.slice(1)];
}

function nameButton(node: NodeSnapshot, { snapshot, healthOf, structure, selected }: PageScene): VNode {
  const label = t(
    '{0}: {1} ({2})',
    node.name,
    localize(describeNode(node, snapshot)),
    levelLabel(healthOf(node).level),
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
      tabindex: (selected ?? firstNode) === node ? '0' : '-1',
    },
    ...nameParts(node, snapshot),
  );
}

/** All nodes start with the topology's name. If space is short, only the rest is shown, which tells them apart. */
export function nameParts(
  { name, intended }: NodeSnapshot,
  snapshot: Pick<PageScene['snapshot'], 'name'>,
): readonly Child[] {
  // In a topology called “sentinel”, only a number would be left.
  if (intended === 'sentinel' && /^[\d:]+$/.test(name.slice(snapshot.name.length + 1))) return [name];
  const prefix =
    ['-', '_'].map((separator) => snapshot.name + separator).find((one) => name.startsWith(one)) ?? '';
  return [prefix && el('span', { class: 'pre' }, prefix), name.slice(prefix.length)];
}

/** A node's state if it is unusual, short enough to fit beside its name. */
function unusualStateLabel(node: NodeSnapshot, { healthOf }: PageScene): string {
  const unusual = describeUnusualState(node);
  // In these cases, a line of its own says the same at greater length.
  if (!unusual || node.answer.kind === 'notAsked') return '';
  return node.answer.kind === 'data' && healthOf(node).sentence.key.startsWith(unusual.key)
    ? ''
    : localize(unusual);
}

/** A node's figures and, in a Swarm, its machine. */
function cardDetailLines(node: NodeSnapshot, scene: PageScene, isChained: boolean): CardLines {
  const { machine, machineIsAway } = node.container ?? {};
  const source = isChained ? masterOf(node, scene.snapshot) : undefined;
  const chain = source ? [[t('replica of {0}', shortNodeName(source, scene.snapshot))]] : [];
  const detailLines = [...chain, ...figureLines(node, scene)];
  // If it is away, the figures say so.
  if (machine === undefined || machineIsAway) return detailLines;
  const last = node.answer.kind === 'data' ? (detailLines.at(-1) ?? []) : [];
  return [...(last.length > 0 ? detailLines.slice(0, -1) : detailLines), [...last, el('span', {}, machine)]];
}

/** A narrow card breaks the address before the colon, not inside the port. */
function addressLabel(node: NodeSnapshot): Child {
  const [host = '', port = ''] = (nodeAddressOf(node) ?? '').split(/(?=:\d+$)/);
  return el('span', { class: 'address' }, host, el('wbr', {}), port);
}

/** If the node has a problem, that replaces the first figures. */
function figureLines(node: NodeSnapshot, scene: PageScene): CardLines {
  const { answer, container } = node;
  const { level, sentence } = scene.healthOf(node);
  const problemLine =
    level !== 'ok' && level !== 'off'
      ? [el('span', { class: 'fails', title: localize(sentence) }, localize(sentence))]
      : undefined;
  if (answer.kind === 'sentinel') return problemLine ? [problemLine] : [];
  // The word beside the name says it all.
  if (container?.state === 'paused' || container?.state === 'created') return [];
  const reportedSlotCount = countSlots(peerReportOn(node, scene.snapshot)?.slots ?? []);
  if (reportedSlotCount > 0) return [[t('{0} slots', formatNumber(reportedSlotCount))], [localize(sentence)]];
  if (answer.kind !== 'data') return [unreachableLine(node, localize(sentence))];
  const { replication, server, cluster } = answer;
  const offset = el('span', {}, t('offset {0}', formatNumber(replication.offset)));
  if (replication.role === 'replica') {
    const lag = lagBytes(node, scene.snapshot);
    const linkText = lag ? t('{0} behind', formatBytes(lag)) : localize(sentence);
    const state = problemLine ?? [level === 'ok' && el('span', {}, linkText)];
    // On a shard's card, the two would wrap and unwrap as the lag changes.
    return cluster ? [state, [offset]] : [[...state, offset]];
  }
  const keys = t('{0} keys', formatNumber(server.keys));
  const rate = scene.snapshot.exercise
    ? []
    : [
        el('span', { class: 'wide' }, t('{0}/s', formatNumber(server.opsPerSecond))),
        nodeSparkline(node.id, scene),
      ];
  if (!cluster) return [problemLine ? [...problemLine, offset] : [el('span', {}, keys), offset, ...rate]];
  return [
    problemLine ?? [el('span', {}, slotCountLabel(node, scene)), el('span', { class: 'wide' }, keys)],
    [offset, ...rate],
  ];
}

/** The line for a node that is not responding: how its container exited, or the reason. */
function unreachableLine({ container, answer }: NodeSnapshot, sentence: string): readonly Child[] {
  const code = containerExitCode(container);
  if (answer.kind !== 'unreachable') return [code === undefined ? sentence : t('exit code {0}', code)];
  const reason = answer.failure || answer.reason === 'cutOff' ? sentence : answer.cause;
  return [el('span', { class: 'fails', title: reason }, reason)];
}

/** How many slots a master has and, if a form is open, how many it would have. */
function slotCountLabel(node: NodeSnapshot, scene: PageScene): string {
  const currentCount = countSlots(ownSlots(node));
  const plan = currentPlan(scene);
  const plannedCount =
    typeof plan === 'object' && plan.kind === 'move'
      ? plan.shares.find(({ id }) => id === node.id)?.after
      : undefined;
  return plannedCount === undefined || plannedCount === currentCount
    ? t('{0} slots', formatNumber(currentCount))
    : t('{0} → {1} slots', formatNumber(currentCount), formatNumber(plannedCount));
}
