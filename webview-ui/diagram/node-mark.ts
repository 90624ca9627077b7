import { peerReportOn } from '../../src/core/model/answers/peer-reports';
import { clientRefusalReason } from '../../src/core/model/answers/refusals';
import { isStopped } from '../../src/core/model/capabilities';
import { containerHealth } from '../../src/core/model/health/node-health';
import type {
  HealthLevel,
  NodeSnapshot,
  TopologySnapshot,
  UnreachableReason,
} from '../../src/core/model/snapshot';
import { t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { type IconName, icon } from '../widgets/icons';

/** The reasons for which nothing has replied. */
const NO_REPLY_REASONS: readonly UnreachableReason[] = ['timeout', 'refused', 'route', 'cutOff'];

/** Whether a node serves nobody. One that only turns us away is not down. */
export function isShownAsDown(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const { answer } = node;
  if (containerHealth(node) || peerReportOn(node, snapshot)?.isUp === false) return true;
  return (
    answer.kind === 'unreachable' && NO_REPLY_REASONS.includes(answer.reason) && !clientRefusalReason(node)
  );
}

/** Whether a node is stopped along with its whole topology, which is no failure. */
export const isStoppedWithTopology = (node: NodeSnapshot, { snapshot, healthOf }: PageScene): boolean =>
  healthOf(node).level === 'off' && isStopped(snapshot);

/** Icons that replace the node's dot, so that its state does not depend on color alone. */
const GLYPHS: Readonly<Record<Exclude<HealthLevel, 'ok'>, IconName>> = {
  warning: 'warning',
  error: 'error',
  off: 'error',
  pending: 'loading',
};

/** The symbol of a node's state. A master that is well has only its crown. */
export function nodeMark(node: NodeSnapshot, isMaster: boolean, scene: PageScene): Child {
  const level = scene.outage?.heir === node ? 'pending' : scene.healthOf(node).level;
  const glyph = (glyphLevel: keyof typeof GLYPHS): VNode =>
    el('span', { key: `mark ${glyphLevel}`, class: `glyph ${glyphLevel}` }, icon(GLYPHS[glyphLevel]));
  if (level === 'warning' || level === 'error') return glyph(level);
  if (isMaster) return undefined;
  if (level === 'off' && isShownAsDown(node, scene.snapshot) && !isStoppedWithTopology(node, scene))
    return glyph(level);
  // A spinner would promise an answer.
  if (level === 'pending' && node.answer.kind !== 'notAsked') return glyph(level);
  return el('i', { key: 'mark', class: level === 'ok' ? 'dot ok' : 'dot off' });
}

export const consoleMark = (): VNode =>
  el('i', { key: 'console', class: 'console-mark', title: t('The console is on this node') });
