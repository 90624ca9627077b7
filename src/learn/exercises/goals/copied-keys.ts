import type { CopiedKeys } from '../../../core/model/exercise-progress';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, keysOf, mastersOf } from '../../../core/model/topology';
import { type Check, ofNodes } from './shortcoming';

/** However many keys a node has when it is next seen as a master. Unlike a replica's count, it changes with no write. */
const ALL = Number.MAX_SAFE_INTEGER;

function copiedBy({ answer }: NodeSnapshot, known: CopiedKeys | undefined): CopiedKeys | undefined {
  if (answer.kind !== 'data') return known;
  const { server, replication } = answer;
  if (replication.role === 'replica') return { history: '', count: ALL };
  const history = replication.former?.id ?? known?.history ?? '';
  // A promotion begins a new history, so one that happened unseen counts too.
  if (history !== (known?.history ?? '')) return { history, count: server.keys };
  // The count also follows deletions, or the next key would not count as new.
  return known && { history, count: Math.min(known.count, server.keys) };
}

/** What is known about copied keys, brought up to date with the nodes' answers. */
export function copiedKeysIn(snapshot: TopologySnapshot): Readonly<Record<string, CopiedKeys>> {
  const { shape, exercise } = snapshot;
  // Sentinels have promoted a replica, even if it shows no sign of that after a restart.
  const unseen = shape === 'sentinel' ? { history: '', count: ALL } : undefined;
  return Object.fromEntries(
    dataNodes(snapshot).flatMap((node) => {
      const copied = copiedBy(node, exercise?.copiedKeys?.[node.id] ?? unseen);
      return copied ? [[node.id, copied]] : [];
    }),
  );
}

/** The masters that have no more keys than they had when they became one. */
export const withoutOwnKey = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter((master) => keysOf(master) <= (copiedKeysIn(snapshot)[master.id]?.count ?? 0));

export const mastersHaveOwnKeys: Check = (snapshot) =>
  ofNodes(withoutOwnKey(snapshot), (names) =>
    text(
      '{0} has been a replica, so its keys may be copies. Write one there with a name that you have not used.',
      names,
    ),
  );
