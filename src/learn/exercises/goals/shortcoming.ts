import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { nameList, type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';

/** Something that keeps a step from being done. */
export interface Shortcoming {
  /** What is wrong, and what to try. */
  readonly what: Text;
  /** False if the learner or the servers merely have not got that far. */
  readonly isMistake: boolean;
  /** The ids of the nodes whose findings would only repeat a mistake. */
  readonly nodes?: readonly string[];
}

/** Empty if the servers are as they should be. */
export type Check = (snapshot: TopologySnapshot) => readonly Shortcoming[];

export const mistake = (what: Text, nodes: readonly NodeSnapshot[] = []): Shortcoming[] => [
  { what, isMistake: true, nodes: nodes.map(({ id }) => id) },
];

export const notYet = (what: Text): Shortcoming[] => [{ what, isMistake: false }];

/** One shortcoming for all of these nodes; none if there are none. */
export const ofNodes = (
  nodes: readonly NodeSnapshot[],
  say: (names: Text) => Text,
  kind = notYet,
): Shortcoming[] => (nodes.length > 0 ? kind(say(nameList(nodes.map(({ name }) => name)))) : []);

/** The result of the first check that fails. Each check may assume that those before it have passed. */
export const inTurn =
  (...checks: readonly Check[]): Check =>
  (snapshot) => {
    for (const check of checks) {
      const found = check(snapshot);
      if (found.length > 0) return found;
    }
    return [];
  };

export function responding(nodes: readonly NodeSnapshot[]): Shortcoming[] {
  const silent = nodes.filter((node) => !observedRole(node));
  const stopped = silent.filter(({ container }) => container?.state === 'exited');
  if (stopped.length > 0)
    return ofNodes(stopped, (names) =>
      text('Stopped: {0}. Use {1} on the card of each stopped node.', names, userAction('startNode')),
    );
  return ofNodes(silent, (names) =>
    text('No reply from {0}. Wait a moment; if a node is paused, unpause it from its menu.', names),
  );
}

export const allRespond: Check = ({ nodes }) => responding(nodes);
