/** Each master has its own function libraries and search indexes, and clients expect them wherever their keys are. */

import type { MoveMethod } from '../../../core/model/slots/migration-progress';
import { type Text, text } from '../../../core/model/text';
import { distinctBy } from '../../../core/model/util/collections';

export interface Library {
  readonly name: string;
  /** With one character for each byte. */
  readonly code: string;
  readonly functions: readonly string[];
}

export interface BesideKeys {
  readonly id: string;
  readonly name: string;
  readonly libraries: readonly Library[];
  readonly indexes: readonly string[];
  /**
   * How another master gets its indexes, if at all. We cannot copy them, because no public command returns a whole
   * definition with its aliases and synonyms.
   */
  readonly indexesSpreadBy?: 'atomicMigration' | 'coordinator' | undefined;
}

/** What a master has to get, so that it can stand in for others. */
export interface Delivery {
  readonly from: BesideKeys;
  readonly to: BesideKeys;
  readonly libraries: readonly Library[];
  /** The servers send these by themselves. */
  readonly indexes: readonly string[];
}

export interface CarryingPlan {
  readonly deliveries: readonly Delivery[];
  readonly losses: readonly Text[];
}

const isSame = (a: Library, b: Library): boolean => a.name === b.name && a.code === b.code;

/** Whether one server cannot have both. It ignores the case in the names of functions (functions.c). */
const conflict = (a: Library, b: Library): boolean =>
  !isSame(a, b) &&
  (a.name === b.name ||
    a.functions.some((one) => b.functions.some((other) => one.toLowerCase() === other.toLowerCase())));

/** The libraries that conflict with no other, each once. Of the others, a new master gets the one that comes with its slots. */
export function undisputedLibraries(all: readonly Library[]): Library[] {
  const distinct = all.filter((one, i) => all.findIndex((other) => isSame(one, other)) === i);
  return distinct.filter((one) => !distinct.some((other) => conflict(one, other)));
}

/** Plans how the targets of moves get what their sources have. */
export function planCarrying(
  ways: readonly Pick<Delivery, 'from' | 'to'>[],
  method: MoveMethod,
): CarryingPlan {
  const deliveries: Delivery[] = [];
  const losses: Text[] = [];
  for (const { from, to } of ways) {
    const present = [
      { from: to, libraries: to.libraries },
      ...deliveries.filter((one) => one.to.id === to.id),
    ].flatMap(({ from: holder, libraries }) => libraries.map((library) => ({ holder, library })));
    const libraries: Library[] = [];
    for (const library of from.libraries) {
      const rival = present.find((other) => conflict(other.library, library));
      if (rival) losses.push(conflictLoss(library, from, rival.library, rival.holder));
      else if (!present.some((other) => isSame(other.library, library))) libraries.push(library);
    }
    const missing = from.indexes.filter((index) => !to.indexes.includes(index));
    const willArrive =
      from.indexesSpreadBy === 'coordinator' ||
      (from.indexesSpreadBy === 'atomicMigration' && method === 'atomic');
    if (missing.length > 0 && !willArrive) losses.push(indexLoss(missing, from));
    deliveries.push({ from, to, libraries, indexes: willArrive ? missing : [] });
  }
  return { deliveries, losses: distinctBy(losses, (one) => JSON.stringify(one)) };
}

/** Plans how the remaining masters get what only those that are removed have. */
export function planInheritance(leavers: readonly BesideKeys[], heirs: readonly BesideKeys[]): CarryingPlan {
  const kept = heirs.flatMap(({ libraries }) => libraries);
  const ways = leavers.flatMap((leaver) => {
    const libraries = leaver.libraries.filter((one) => !kept.some((other) => isSame(one, other)));
    return heirs.map((to) => ({ from: { ...leaver, libraries, indexes: [] }, to }));
  });
  const { deliveries, losses } = planCarrying(ways, 'keyByKey');
  const deleted = leavers.flatMap(({ name, indexes }) => {
    const last = indexes.filter((index) => !heirs.some((heir) => heir.indexes.includes(index)));
    return last.length > 0
      ? text(
          'The search indexes {0} are deleted with {1}, since no master with slots has them.',
          last.join(', '),
          name,
        )
      : [];
  });
  return { deliveries, losses: [...losses, ...deleted] };
}

const conflictLoss = (library: Library, holder: BesideKeys, rival: Library, rivalHolder: BesideKeys): Text =>
  text(
    'The function library {0} of {1} conflicts with the library {2} of {3}, and one master can keep only one of them.',
    library.name,
    holder.name,
    rival.name,
    rivalHolder.name,
  );

const indexLoss = (indexes: readonly string[], { name }: BesideKeys): Text =>
  text(
    'The search indexes {0} of {1} do not move with its keys, so searches miss these keys on a master that lacks the indexes.',
    indexes.join(', '),
    name,
  );

export const AVOID_CARRYING_LOSS: Text = text(
  'First give the masters the same libraries (FUNCTION LOAD REPLACE) and search indexes (FT.CREATE).',
);
