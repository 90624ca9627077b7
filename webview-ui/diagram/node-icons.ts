import { areAllNodesStopped } from '../../src/core/model/container-capabilities';
import { healthIfContainerNotRunning } from '../../src/core/model/health/node-health';
import { peerReportOn } from '../../src/core/model/poll-results/peer-reports';
import { whyServerRejectsClients } from '../../src/core/model/poll-results/refusals';
import type {
  HealthLevel,
  NodeSnapshot,
  TopologySnapshot,
  UnreachableReason,
} from '../../src/core/model/snapshot';
import { t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { type IconName, icon } from '../widgets/icons';

/** The reasons for which nothing has replied. */
const NO_REPLY_REASONS: readonly UnreachableReason[] = ['timeout', 'refused', 'route', 'cutOff'];

/** Whether a node serves nobody. One that only turns us away is not down. */
export function isShownAsDown(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const { pollResult } = node;
  if (healthIfContainerNotRunning(node) || peerReportOn(node, snapshot)?.isUp === false) return true;
  return (
    pollResult.kind === 'unreachable' &&
    NO_REPLY_REASONS.includes(pollResult.reason) &&
    !whyServerRejectsClients(node)
  );
}

/** Whether a node is stopped along with its whole topology, which is no failure. */
export const isStoppedWithTopology = (node: NodeSnapshot, { snapshot, healthOf }: RenderContext): boolean =>
  healthOf(node).level === 'off' && areAllNodesStopped(snapshot);

/** Icons that replace the node's dot, so that its state does not depend on color alone. */
const ICON_BY_LEVEL: Readonly<Record<Exclude<HealthLevel, 'ok'>, IconName>> = {
  warning: 'warning',
  error: 'error',
  off: 'error',
  pending: 'loading',
};

/** The symbol of a node's state. A master that is well has only its crown. */
export function nodeStateIcon(node: NodeSnapshot, isMaster: boolean, context: RenderContext): VNodeChild {
  const level = context.currentOutage?.successor === node ? 'pending' : context.healthOf(node).level;
  const glyph = (glyphLevel: keyof typeof ICON_BY_LEVEL): VNode =>
    el('span', { key: `mark ${glyphLevel}`, class: `glyph ${glyphLevel}` }, icon(ICON_BY_LEVEL[glyphLevel]));
  if (level === 'warning' || level === 'error') return glyph(level);
  if (isMaster) return undefined;
  if (level === 'off' && isShownAsDown(node, context.snapshot) && !isStoppedWithTopology(node, context))
    return glyph(level);
  // A spinner would promise an answer.
  if (level === 'pending' && node.pollResult.kind !== 'notAsked') return glyph(level);
  return el('i', { key: 'mark', class: level === 'ok' ? 'dot ok' : 'dot off' });
}

export const consoleNodeIndicator = (): VNode =>
  el('i', { key: 'console', class: 'console-mark', title: t('The console is on this node') });
