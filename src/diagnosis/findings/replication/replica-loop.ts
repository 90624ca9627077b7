import { hasAllKeysOf } from '../../../core/model/copies/compare-replies';
import { formatCount } from '../../../core/model/format';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, keysOf, observedRole } from '../../../core/model/topology';
import { failingOver } from '../../../topologies/failover/plan-failover';
import { adviceOf, commandsOf, promotionSteps } from '../../repair/plans/by-hand';
import { type ManualStep, masterPlace } from '../../repair/plans/repair-plan';
import type { Cure } from '../define-rule';
import { opinionsIn } from '../sentinel/sentinel-views';

/**
 * The commands that give a master to nodes which are all replicas. After a restart, their offsets say nothing about each
 * other, so the data of every node that may have more is copied first. Sentinels leave nodes alone while they have no master.
 */
export function breakLoop(snapshot: TopologySnapshot): Cure | undefined {
  const data = dataNodes(snapshot);
  if (data.some((node) => observedRole(node) !== 'replica') || failingOver(snapshot) !== undefined)
    return undefined;
  const monitored = opinionsIn(snapshot).map((sentinel) => sentinel.monitored);
  const hasAll = (node: NodeSnapshot): number =>
    Number(data.every((other) => other === node || hasAllKeysOf(node, other)));
  const isMonitored = (node: NodeSnapshot): number => Number(monitored.includes(node));
  const [heir, ...others] = data.toSorted(
    (a, b) => hasAll(b) - hasAll(a) || keysOf(b) - keysOf(a) || isMonitored(b) - isMonitored(a),
  );
  if (!heir) return undefined;
  const copies = others
    .filter((node) => !hasAllKeysOf(heir, node))
    .map(({ id }): ManualStep => ({ kind: 'saveCopy', node: id }));
  const next = text(
    'Make {0} the master (keys: {1}), and the other nodes its replicas. They then take over its data.',
    heir.name,
    formatCount(keysOf(heir)),
  );
  const plan = { next, byHand: [...copies, ...promotionSteps(masterPlace(snapshot, heir), others)] };
  const commands = commandsOf(plan, snapshot);
  return { remedy: adviceOf(plan, commands) ?? next, commands };
}
