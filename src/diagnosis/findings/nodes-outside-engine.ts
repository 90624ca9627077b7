import { mayNodeRunOutsideEngine } from '../../core/model/rules/address-kind';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import type { RuleMatchDraft, RuleMatchRemedy } from './define-rule';

// Advice for a node that the others cannot reach, and that we cannot see. It may well be running, and serving clients.

export function adviseCheckingRemoteMachine(
  { name }: Pick<NodeSnapshot, 'name'>,
  { shape }: TopologySnapshot,
): Text {
  return shape === 'cluster'
    ? text(
        '{0} is in no container of this engine. Check on its machine that it is running, that its port and its bus port are published and pass the firewall, and that cluster-announce-ip is the address of that machine.',
        name,
      )
    : text(
        '{0} is in no container of this engine. Check on its machine that it is running, that it does not listen on 127.0.0.1 only (bind), and that its port is published and passes the firewall.',
        name,
      );
}

/**
 * Replacing a master that is only cut off from here would make two, so that repair is made only if it is asked for.
 */
export function makeTakeoverOptInIfMasterOutsideEngine(
  masters: readonly (NodeSnapshot | undefined)[],
  remedy: RuleMatchDraft['remedy'],
  snapshot: TopologySnapshot,
): RuleMatchRemedy {
  const masterOutsideEngine = masters.find((node) => mayNodeRunOutsideEngine(node, snapshot));
  if (!masterOutsideEngine) return { remedy };
  const advice = adviseCheckingRemoteMachine(masterOutsideEngine, snapshot);
  if (!('kind' in remedy)) return { remedy: advice };
  if (remedy.kind !== 'takeOver') return { remedy };
  return {
    remedy: text(
      '{0} {1}',
      advice,
      text('Only if it has stopped for good, promote a replica with {0}.', userActionTitle('failover')),
    ),
    repairOnRequest: remedy,
  };
}
