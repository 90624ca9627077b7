/** Each master has its own function libraries and search indexes, and clients expect them wherever their keys are. */

import type { MigrationMethod } from '../../../core/model/slots/migration-progress';
import { type Text, text } from '../../../core/model/text';
import { distinctBy } from '../../../core/model/util/collections';
import type { FunctionLibrary, NonKeyData } from '../../compare-data/libraries-and-indexes';

/** The libraries and indexes that a master has to get, so that it can take over from another. */
export interface NonKeyDataTransfer {
  readonly from: NonKeyData;
  readonly to: NonKeyData;
  readonly libraries: readonly FunctionLibrary[];
  /** The servers send these by themselves. */
  readonly searchIndexes: readonly string[];
}

export interface NonKeyDataPlan {
  readonly transfers: readonly NonKeyDataTransfer[];
  readonly losses: readonly Text[];
}

const isSameLibrary = (a: FunctionLibrary, b: FunctionLibrary): boolean =>
  a.name === b.name && a.code === b.code;

/** Whether one server cannot have both libraries. Servers ignore the case in the names of functions (functions.c). */
const areConflicting = (a: FunctionLibrary, b: FunctionLibrary): boolean =>
  !isSameLibrary(a, b) &&
  (a.name === b.name ||
    a.functions.some((one) => b.functions.some((other) => one.toLowerCase() === other.toLowerCase())));

/** The libraries that conflict with no other, each once. Of the others, a new master gets the one that comes with its slots. */
export function nonConflictingLibraries(libraries: readonly FunctionLibrary[]): FunctionLibrary[] {
  const distinct = libraries.filter(
    (one, i) => libraries.findIndex((other) => isSameLibrary(one, other)) === i,
  );
  return distinct.filter((one) => !distinct.some((other) => areConflicting(one, other)));
}

/** Plans how the targets of moves get the libraries and indexes of their sources. */
export function planNonKeyDataTransfers(
  pairs: readonly Pick<NonKeyDataTransfer, 'from' | 'to'>[],
  method: MigrationMethod,
): NonKeyDataPlan {
  const transfers: NonKeyDataTransfer[] = [];
  const losses: Text[] = [];
  for (const { from, to } of pairs) {
    const targetLibraries = [
      { from: to, libraries: to.libraries },
      ...transfers.filter((one) => one.to.id === to.id),
    ].flatMap(({ from: libraryOwner, libraries }) =>
      libraries.map((library) => ({ holder: libraryOwner, library })),
    );
    const libraries: FunctionLibrary[] = [];
    for (const library of from.libraries) {
      const conflicting = targetLibraries.find((other) => areConflicting(other.library, library));
      if (conflicting) losses.push(conflictLoss(library, from, conflicting.library, conflicting.holder));
      else if (!targetLibraries.some((other) => isSameLibrary(other.library, library)))
        libraries.push(library);
    }
    const missingIndexes = from.indexes.filter((index) => !to.indexes.includes(index));
    const willArrive =
      from.indexPropagation === 'coordinator' ||
      (from.indexPropagation === 'atomicMigration' && method === 'atomic');
    if (missingIndexes.length > 0 && !willArrive) losses.push(indexLoss(missingIndexes, from));
    transfers.push({ from, to, libraries, searchIndexes: willArrive ? missingIndexes : [] });
  }
  return { transfers, losses: distinctBy(losses, (one) => JSON.stringify(one)) };
}

/** Plans how the remaining masters get the libraries that only the removed masters have. */
export function planNonKeyDataPreservation(
  removedMasters: readonly NonKeyData[],
  remainingMasters: readonly NonKeyData[],
): NonKeyDataPlan {
  const keptLibraries = remainingMasters.flatMap(({ libraries }) => libraries);
  const pairs = removedMasters.flatMap((removedMaster) => {
    const libraries = removedMaster.libraries.filter(
      (one) => !keptLibraries.some((other) => isSameLibrary(one, other)),
    );
    return remainingMasters.map((to) => ({ from: { ...removedMaster, libraries, indexes: [] }, to }));
  });
  const { transfers, losses } = planNonKeyDataTransfers(pairs, 'keyByKey');
  const indexLosses = removedMasters.flatMap(({ name, indexes }) => {
    const indexesOnlyOnRemoved = indexes.filter(
      (index) => !remainingMasters.some((master) => master.indexes.includes(index)),
    );
    return indexesOnlyOnRemoved.length > 0
      ? text(
          'The search indexes {0} are deleted with {1}, since no master with slots has them.',
          indexesOnlyOnRemoved.join(', '),
          name,
        )
      : [];
  });
  return { transfers, losses: [...losses, ...indexLosses] };
}

const conflictLoss = (
  library: FunctionLibrary,
  libraryOwner: NonKeyData,
  otherLibrary: FunctionLibrary,
  otherLibraryOwner: NonKeyData,
): Text =>
  text(
    'The function library {0} of {1} conflicts with the library {2} of {3}, and one master can keep only one of them.',
    library.name,
    libraryOwner.name,
    otherLibrary.name,
    otherLibraryOwner.name,
  );

const indexLoss = (indexes: readonly string[], { name }: NonKeyData): Text =>
  text(
    'The search indexes {0} of {1} do not move with its keys, so searches miss these keys on a master that lacks the indexes.',
    indexes.join(', '),
    name,
  );

export const NON_KEY_DATA_LOSS_ADVICE: Text = text(
  'First give the masters the same libraries (FUNCTION LOAD REPLACE) and search indexes (FT.CREATE).',
);
