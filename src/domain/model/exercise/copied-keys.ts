import type { CopiedKeys, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { text } from '../text';
import { keysOf } from '../topology';
import { mastersOf } from './nodes';
import { type Check, notYet, ofNodes } from './shortcoming';

function copiedBy({ answer }: NodeSnapshot, known: CopiedKeys | undefined): CopiedKeys | undefined {
  if (answer.kind !== 'data') return known;
  const { server, replication } = answer;
  const history = replication.former?.id ?? known?.history;
  // A promotion begins a new history, so one that happened unseen counts too.
  if (replication.role === 'replica' || history !== known?.history) return { history, count: server.keys };
  // The count also follows deletions, or the next key would not count as new.
  return known && { history, count: Math.min(known.count, server.keys) };
}

/** What is known about copied keys, brought up to date with the nodes' answers. */
export function copiedKeysIn({ nodes, exercise }: TopologySnapshot): Readonly<Record<string, CopiedKeys>> {
  return Object.fromEntries(
    nodes.flatMap((node) => {
      const copied = copiedBy(node, exercise?.copiedKeys?.[node.id]);
      return copied ? [[node.id, copied]] : [];
    }),
  );
}

/** Whether a master has more keys than it had when it became one. */
export const hasOwnKey = (master: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  keysOf(master) > (copiedKeysIn(snapshot)[master.id]?.count ?? 0);

export const mastersHaveOwnKeys: Check = (snapshot) =>
  ofNodes(
    mastersOf(snapshot).filter((master) => !hasOwnKey(master, snapshot)),
    (names) =>
      notYet(
        text(
          '{0} has been a replica, so its keys may be copies. Write one there with a name that you have not used.',
          names,
        ),
      ),
  );
