import { setCommand } from '../../../core/model/copies/take-down-record';
import { namesOf } from '../../../core/model/node-names';
import type { Repair } from '../../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { keysOf, observedRole } from '../../../core/model/topology';
import { deepEqual } from '../../../core/model/util/deep-equal';
import { nodeRef } from '../../../topologies/failover/failover-plan';
import { mayBeAllThatIsLeft } from '../../../topologies/scaling/plan-removal';
import { isInEffect } from '../../../topologies/start-stop/succession';
import { noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import { type RepairStep, shownCommand } from './repair-step';
import { responds } from './step-condition';

/** Whether a node's previous container can take the place of its new one without a loss. */
export const canPutBack = (node: NodeSnapshot): boolean =>
  observedRole(node) === 'master' && keysOf(node) === 0;

/** Leaves each node whose recreation was interrupted with one container: the one that has its data. */
export function planSettleContainers(
  repair: RepairOf<'settleContainers'>,
  snapshot: TopologySnapshot,
): Planned {
  const steps: RepairStep[] = [];
  for (const node of snapshot.nodes.filter(({ id }) => repair.nodes.includes(id))) {
    const left = node.evidence?.left;
    if (!left) continue;
    const step = { kind: 'settle', node: nodeRef(node) } as const;
    if (left.kind === 'replaced' && !left.hasOwnData) {
      const what = text('Removing {0}', left.name);
      steps.push({ ...step, what, keep: 'new', shown: [`docker rm ${left.name}`] });
      continue;
    }
    if (left.kind === 'replaced' && !canPutBack(node))
      return noRepair(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    steps.push({
      ...step,
      what: text('The container {0}, which has the data, takes its place again', left.name),
      keep: 'old',
      shown: ['docker rm …', `docker rename ${left.name} …`, 'docker start …'],
      until: responds(node),
    });
  }
  return steps.length > 0 ? plan(repair, steps) : noRepair(text('This problem no longer exists.'));
}

/** The nodes on which we hold off a failover. */
export const heldNodes = ({ nodes }: TopologySnapshot) =>
  nodes.flatMap((node) => {
    const hold = node.evidence?.hold;
    return hold && isInEffect(hold, node) ? [{ node, hold }] : [];
  });

/** Sets back what was changed to hold off a failover. */
export function planReleaseHolds(repair: RepairOf<'releaseHolds'>, snapshot: TopologySnapshot): Planned {
  const held = heldNodes(snapshot);
  const [first] = held;
  if (!first) return noRepair(text('This problem no longer exists.'));
  const shown = held.map(({ node, hold }) => `${node.name}: ${shownCommand(setCommand(hold, hold.value))}`);
  return plan(repair, [
    { kind: 'release', what: text('Allowing failovers again'), node: nodeRef(first.node), shown },
  ]);
}

/** Connects and checks the nodes of a topology whose creation was interrupted. */
export function planFinishCreation(repair: Repair, { name, state, nodes }: TopologySnapshot): Planned {
  const [first] = nodes;
  if (state !== 'incomplete' || !first) return noRepair(text('This problem no longer exists.'));
  return plan(repair, [
    { kind: 'finishCreation', what: text('Finishing {0}', name), node: nodeRef(first), shown: [] },
  ]);
}

export function planFinishChange(
  repair: RepairOf<'finishChange'>,
  { name, nodes: [first], unfinishedChange, isBeingChanged }: TopologySnapshot,
): Planned {
  if (!first || isBeingChanged || !deepEqual(unfinishedChange?.request, repair.request))
    return noRepair(text('This problem no longer exists.'));
  const shown = [`apply ${JSON.stringify(repair.request.fields)}`];
  return plan(
    repair,
    [{ kind: 'finishChange', what: text('Changing {0}', name), node: nodeRef(first), shown }],
    [text('Nodes may be restarted, added or removed, as the change requires.')],
  );
}

/** By default, an interrupted addition is undone, like one that fails, unless a new node may have the only copy of some data. */
export function planSettleAddition(repair: RepairOf<'settleAddition'>, snapshot: TopologySnapshot): Planned {
  const { addition } = repair;
  const nodes = (snapshot.joining ?? []).filter((n) => n.addition === addition && n.state === 'abandoned');
  const [first] = nodes;
  if (!first) return noRepair(text('This problem no longer exists.'));
  const names = namesOf(nodes);
  const containers = nodes.map(({ container }) => container.name).join(' ');
  const node = nodeRef({ ...first, answer: { kind: 'pending' } });
  const step = { kind: 'endAddition', addition, node } as const;
  const shown = [`docker rm -f ${containers}`, 'docker volume rm …'];
  const undo = plan(
    repair,
    [{ ...step, how: 'undo', what: text('Removing {0}', names), shown }],
    [text('The containers and volumes of {0} are removed.', names)],
  );
  if (nodes.length < first.planned) return undo;
  const finish = plan(repair, [
    { ...step, how: 'finish', what: text('Adding {0}', names), shown: [`docker start ${containers}`] },
  ]);
  const isNeeded = nodes.some(
    ({ intended, port }) => intended !== 'sentinel' && mayBeAllThatIsLeft(snapshot, port),
  );
  return {
    kind: 'choose',
    question: text('Finish adding {0}, or undo it?', names),
    ways: [
      { name: 'undo', label: text('Undo: remove the new nodes'), plan: undo },
      { name: 'finish', label: text('Finish: let the new nodes join'), plan: finish },
    ],
    preferred: isNeeded ? undefined : 'undo',
  };
}
