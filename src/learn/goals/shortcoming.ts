import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { nameList, type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';

/** Something that keeps a step from being done. */
export interface StepShortcoming {
  /** What is wrong, and what to try. */
  readonly message: Text;
  /** False if the learner or the servers merely have not got that far. */
  readonly isMistake: boolean;
  /** The ids of the nodes whose findings would only repeat a mistake. */
  readonly nodeIds?: readonly string[];
}

/** Empty if the servers are as they should be. */
export type GoalCheck = (snapshot: TopologySnapshot) => readonly StepShortcoming[];

export const mistakeShortcoming = (message: Text, nodes: readonly NodeSnapshot[] = []): StepShortcoming[] => [
  { message, isMistake: true, nodeIds: nodes.map(({ id }) => id) },
];

export const unfinishedShortcoming = (message: Text): StepShortcoming[] => [{ message, isMistake: false }];

/** One shortcoming for all of these nodes; none if there are none. */
export const shortcomingForNodes = (
  nodes: readonly NodeSnapshot[],
  describe: (names: Text) => Text,
  toShortcoming = unfinishedShortcoming,
): StepShortcoming[] =>
  nodes.length > 0 ? toShortcoming(describe(nameList(nodes.map(({ name }) => name)))) : [];

/** The result of the first check that fails. Each check may assume that those before it have passed. */
export const chainGoalChecks =
  (...checks: readonly GoalCheck[]): GoalCheck =>
  (snapshot) => {
    for (const check of checks) {
      const shortcomings = check(snapshot);
      if (shortcomings.length > 0) return shortcomings;
    }
    return [];
  };

export function checkNodesRespond(nodes: readonly NodeSnapshot[]): StepShortcoming[] {
  const unresponsiveNodes = nodes.filter((node) => !observedRole(node));
  const stoppedNodes = unresponsiveNodes.filter(({ container }) => container?.state === 'exited');
  if (stoppedNodes.length > 0)
    return shortcomingForNodes(stoppedNodes, (names) =>
      text('Stopped: {0}. Use {1} on the card of each stopped node.', names, userActionTitle('startNode')),
    );
  return shortcomingForNodes(unresponsiveNodes, (names) =>
    text('No reply from {0}. Wait a moment; if a node is paused, unpause it from its menu.', names),
  );
}

export const checkAllNodesRespond: GoalCheck = ({ nodes }) => checkNodesRespond(nodes);
