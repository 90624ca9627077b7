import type { TopologySnapshot } from '../../core/model/snapshot';
import { bystanderWarnings } from '../../drills/drill/drill';
import type { DrillPlan } from '../../drills/drill/plan-drill';
import type { CommandContext } from '../core/command-context';

/**
 * Whether a dialog has to follow the summary: for servers that somebody else has started, and for what the summary has no
 * room for, such as keys that may be evicted.
 */
export function needsConsent(
  { monitor }: CommandContext,
  topology: TopologySnapshot,
  { victim, remarks }: DrillPlan,
): boolean {
  const node = topology.nodes.find(({ id }) => id === victim.id);
  const hasBystanders = node !== undefined && bystanderWarnings(monitor, node).length > 0;
  return topology.origin !== 'created' || remarks.length > 0 || hasBystanders;
}
