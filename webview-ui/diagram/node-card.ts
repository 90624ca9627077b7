import { peerReportOn } from '../../src/core/model/answers/peer-reports';
import { capabilities, nodeCapabilities, shownRole } from '../../src/core/model/capabilities';
import { ownSlots } from '../../src/core/model/cluster-facts';
import { isBeingWired } from '../../src/core/model/exercise-steps';
import { formatBytes } from '../../src/core/model/format';
import { describeNode, unusualState } from '../../src/core/model/health/describe';
import { exitCodeOf } from '../../src/core/model/health/outage';
import { nameWithin } from '../../src/core/model/node-names';
import { countSlots } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { addressOf, lagBytes, masterOf, observedRole } from '../../src/core/model/topology';
import { keyMark } from '../console/key-path';
import { localize, number, t } from '../l10n';
import { openPlan } from '../migration/draft';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { nodeSparkline } from '../throughput-chart';
import { iconButton, openMenu, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { levelWord } from '../widgets/marks';
import { consoleMark, isDown, isResting, nodeMark } from './node-mark';

/**
 * A node's card. Clicking it shows the node's details; its context menu has the node's actions.
 * @param indent 0 for a master, 1 for its replicas, and more for replicas of replicas
 */
export function nodeCard(node: NodeSnapshot, scene: Scene, indent = 0): VNode {
  const { snapshot, selected, outage, act } = scene;
  const { level } = scene.healthOf(node);
  const role = peerReportOn(node, snapshot)?.role ?? shownRole(node);
  const isHeir = outage?.heir === node;
  const down = isDown(node, snapshot);
  const rests = isResting(node, scene);
  const leads = role === 'master' && !down;
  const passed = keyMark(node, scene);
  const about = [
    ...firstLines(node, passed, scene),
    // The header starts them all.
    ...(rests ? [] : withStart(lines(node, scene, indent > 1), node, scene)),
  ];
  const classes = [
    'node',
    role,
    level,
    leads && 'leads',
    rests ? 'resting' : down && 'down',
    down && (scene.doing || scene.health.level === 'off') && 'expected',
    selected === node && 'sel',
    passed && 'passed',
    isHeir && 'heir',
  ];
  const can = nodeCapabilities(role, node, snapshot);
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
        redisCan: can.join(' '),
        preventDefaultContextMenuItems: true,
      }),
      on: {
        click: ({ target }: MouseEvent) => {
          // Whoever selects an address to copy it does not mean to leave the console's node.
          if ((target as Element).matches('.address') && getSelection()?.isCollapsed === false) return;
          act.show({ kind: 'node', id: node.id });
        },
      },
    },
    leads && icon('crown', 'crown'),
    nodeMark(node, leads, scene),
    el(
      'div',
      { class: 'top' },
      name(node, scene),
      el('span', { class: 'role' }, roleWord(node, scene)),
      el('span', { class: 'right' }, isHeir ? t('taking over') : besideName(node, scene)),
      el(
        'span',
        { class: 'tools' },
        // While the console is open, a click on the card must not open a terminal by accident.
        !scene.consoleNode &&
          can.includes('reachable') &&
          iconButton(
            'terminal',
            t('Open redis-cli on {0}', node.name),
            (event) => {
              event.stopPropagation();
              act.call({ name: 'node', node: node.id, action: 'openCli' });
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
    ...about.map((line, i) => el('div', { key: `line ${i}`, class: 'more' }, ...line)),
    scene.consoleNode === node && consoleMark(),
  );
}

/** The address. A key's mark takes its place, so that the card keeps its size, unless a learner still needs it. */
function firstLines(node: NodeSnapshot, passed: VNode | undefined, { snapshot, healthOf }: Scene): Lines {
  if (passed) return isBeingWired(snapshot) ? [[addressLabel(node)], [passed]] : [[passed]];
  const { level } = healthOf(node);
  // A sentinel's card is narrow: with both its problem and its address, all cards would grow in a failover.
  const isFull = !snapshot.exercise && node.answer.kind === 'sentinel' && level !== 'ok' && level !== 'off';
  return isFull || addressOf(node) === undefined ? [] : [[addressLabel(node)]];
}

/** A node that does not respond has no role, unless the others name one. */
function roleWord(node: NodeSnapshot, { snapshot }: Scene): string {
  const role = peerReportOn(node, snapshot)?.role ?? observedRole(node);
  if (role === 'master') return t('master');
  return role === 'replica' ? t('replica') : '';
}

type Lines = readonly (readonly Child[])[];

/** Adds a button to the first line of a node that is stopped. */
function withStart(
  about: Lines,
  node: NodeSnapshot,
  { act, trouble, runningAction, runningDrill }: Scene,
): Lines {
  if (!capabilities(node).includes('startable') || runningDrill?.victim === node.name) return about;
  const start = (event: MouseEvent): void => {
    event.stopPropagation();
    act.call({ name: 'node', node: node.id, action: 'start' });
  };
  const button = textButton(t('Start Node'), start, {
    key: 'start',
    icon: 'debug-start',
    kind: 'second',
    title: t('Start {0}', node.name),
    disabled: trouble !== undefined || (runningAction(node.id) ?? runningAction())?.kind === 'running',
  });
  return [[...(about[0] ?? []), button], ...about.slice(1)];
}

function name(node: NodeSnapshot, { snapshot, healthOf, structure, selected }: Scene): VNode {
  const says = t(
    '{0}: {1} ({2})',
    node.name,
    localize(describeNode(node, snapshot)),
    levelWord(healthOf(node).level),
  );
  const first = structure.shards[0]?.master ?? structure.shards[0]?.replicas[0] ?? structure.sentinels[0];
  const short = nameWithin(node, snapshot);
  return el(
    'button',
    {
      class: short === node.name ? 'name' : 'name short',
      type: 'button',
      'data-node': node.id,
      'aria-label': snapshot.exercise ? `${says} ${addressOf(node) ?? ''}` : says,
      title: node.name,
      // Only one node is in the tab order; arrow keys move to the others (keys.ts).
      tabindex: (selected ?? first) === node ? '0' : '-1',
    },
    ...nameParts(node, snapshot),
  );
}

/** All nodes start with the topology's name. If space is short, only the rest is shown, which tells them apart. */
export function nameParts(
  { name, intended }: NodeSnapshot,
  snapshot: Pick<Scene['snapshot'], 'name'>,
): readonly Child[] {
  // In a topology called “sentinel”, only a number would be left.
  if (intended === 'sentinel' && /^[\d:]+$/.test(name.slice(snapshot.name.length + 1))) return [name];
  const before = ['-', '_'].map((joint) => snapshot.name + joint).find((one) => name.startsWith(one)) ?? '';
  return [before && el('span', { class: 'pre' }, before), name.slice(before.length)];
}

/** A node's state if it is unusual, short enough to fit beside its name. */
function besideName(node: NodeSnapshot, { healthOf }: Scene): string {
  const unusual = unusualState(node);
  // In these cases, a line of its own says the same at greater length.
  if (!unusual || node.answer.kind === 'notAsked') return '';
  return node.answer.kind === 'data' && healthOf(node).sentence.key.startsWith(unusual.key)
    ? ''
    : localize(unusual);
}

/** A node's figures and, in a Swarm, its machine. */
function lines(node: NodeSnapshot, scene: Scene, isChained: boolean): Lines {
  const { machine, machineIsAway } = node.container ?? {};
  const source = isChained ? masterOf(node, scene.snapshot) : undefined;
  const chain = source ? [[t('replica of {0}', nameWithin(source, scene.snapshot))]] : [];
  const about = [...chain, ...figures(node, scene)];
  // If it is away, the figures say so.
  if (machine === undefined || machineIsAway) return about;
  const last = node.answer.kind === 'data' ? (about.at(-1) ?? []) : [];
  return [...(last.length > 0 ? about.slice(0, -1) : about), [...last, el('span', {}, machine)]];
}

/** A narrow card breaks the address before the colon, not inside the port. */
function addressLabel(node: NodeSnapshot): Child {
  const [host = '', port = ''] = (addressOf(node) ?? '').split(/(?=:\d+$)/);
  return el('span', { class: 'address' }, host, el('wbr', {}), port);
}

/** If the node has a problem, that replaces the first figures. */
function figures(node: NodeSnapshot, scene: Scene): Lines {
  const { answer, container } = node;
  const { level, sentence } = scene.healthOf(node);
  const trouble =
    level !== 'ok' && level !== 'off'
      ? [el('span', { class: 'fails', title: localize(sentence) }, localize(sentence))]
      : undefined;
  if (answer.kind === 'sentinel') return trouble ? [trouble] : [];
  // The word beside the name says it all.
  if (container?.state === 'paused' || container?.state === 'created') return [];
  const heard = countSlots(peerReportOn(node, scene.snapshot)?.slots ?? []);
  if (heard > 0) return [[t('{0} slots', number(heard))], [localize(sentence)]];
  if (answer.kind !== 'data') return [away(node, localize(sentence))];
  const { replication, server, cluster } = answer;
  const offset = el('span', {}, t('offset {0}', number(replication.offset)));
  if (replication.role === 'replica') {
    const lag = lagBytes(node, scene.snapshot);
    const link = lag ? t('{0} behind', formatBytes(lag)) : localize(sentence);
    const state = trouble ?? [level === 'ok' && el('span', {}, link)];
    // On a shard's card, the two would wrap and unwrap as the lag changes.
    return cluster ? [state, [offset]] : [[...state, offset]];
  }
  const keys = t('{0} keys', number(server.keys));
  const rate = scene.snapshot.exercise
    ? []
    : [el('span', { class: 'wide' }, t('{0}/s', number(server.opsPerSecond))), nodeSparkline(node.id, scene)];
  if (!cluster) return [trouble ? [...trouble, offset] : [el('span', {}, keys), offset, ...rate]];
  return [
    trouble ?? [el('span', {}, slotWords(node, scene)), el('span', { class: 'wide' }, keys)],
    [offset, ...rate],
  ];
}

/** What is known of a node that is not responding: how its container exited, or the reason. */
function away({ container, answer }: NodeSnapshot, sentence: string): readonly Child[] {
  const code = exitCodeOf(container);
  if (answer.kind !== 'unreachable') return [code === undefined ? sentence : t('exit code {0}', code)];
  const why = answer.failure || answer.reason === 'cutOff' ? sentence : answer.cause;
  return [el('span', { class: 'fails', title: why }, why)];
}

/** How many slots a master has and, if a form is open, how many it would have. */
function slotWords(node: NodeSnapshot, scene: Scene): string {
  const now = countSlots(ownSlots(node));
  const plan = openPlan(scene);
  const after =
    typeof plan === 'object' && plan.kind === 'move'
      ? plan.shares.find(({ id }) => id === node.id)?.after
      : undefined;
  return after === undefined || after === now
    ? t('{0} slots', number(now))
    : t('{0} → {1} slots', number(now), number(after));
}
