import { expect, test } from 'vitest';
import { endOfStream, UNKNOWN_DATA_COPY } from '../../../../../src/core/model/copies/copy';
import { EMPTY_DATA_HISTORY } from '../../../../../src/core/model/copies/data-history';
import { dataCopyOfStoppedServer } from '../../../../../src/core/model/copies/examined-copy';
import { provablyHasAllWrites } from '../../../../../src/core/model/copies/proofs';

const at = (replicationId: string, offset: number) => ({ replicationId, offset });

test.each([
  ['its last one', at('x', 500), false, true],
  ['an earlier one of the same stream', at('x', 100), false, false],
  ['one of another stream', at('w', 900), false, false],
  ['not the one that we noted', at('x', 500), true, false],
])(
  'a master whose snapshot is %s counts as having all writes only if that is its last snapshot, unreplaced',
  (_, position, areFilesReplaced, hasAll) => {
    const master = dataCopyOfStoppedServer(
      { kind: 'whole', at: 2000, wasMaster: true, wasEmptied: false, areFilesReplaced },
      {
        files: {
          kind: 'rdb',
          path: '',
          aofParts: [],
          content: 'unknown',
          changedAt: 1000,
          bytes: 1,
          position,
        },
        loggedHistory: { ...EMPTY_DATA_HISTORY, reaches: [endOfStream('x')], endsAt: [endOfStream('x')] },
        stopRecord: undefined,
      },
    );
    const replica = { ...UNKNOWN_DATA_COPY, reaches: [at('x', 300)], endsAt: [endOfStream('x')] };
    expect(provablyHasAllWrites(master, replica, [])).toBe(hasAll);
  },
);
