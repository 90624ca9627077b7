import { describe } from 'vitest';
import { forRelease, type Server } from '../../../fixtures/variants';
import { checkFaults } from './check-faults';

/** For faults that come after a master was drained. Key by key, the drain alone takes minutes on a busy machine. */
const QUICK_DRAIN: Server = 'redis:8.6';

describe('removals and restores', () =>
  checkFaults([
    forRelease(['cluster', 'is removed', 'the engine', 'stops', 'as it is stopped', {}, QUICK_DRAIN]),
    forRelease(['cluster', 'is removed', 'the extension', 'stops', 'as it is stopped', {}, QUICK_DRAIN]),
    ['replication', 'is removed', 'the engine', 'stops', 'as its container is deleted'],
    forRelease([
      'cluster',
      'is removed',
      'the extension',
      'stops',
      'as its container is deleted',
      {},
      QUICK_DRAIN,
    ]),
    forRelease([
      'cluster',
      'loses a replica that was half added',
      'a replica',
      'stands still',
      'as the cleanup begins',
    ]),
    forRelease([
      'sentinel',
      'loses a replica that was half added',
      'a sentinel',
      'stands still',
      'as the cleanup begins',
    ]),
    ['replication', 'loses a replica that was half added', 'the engine', 'stops', 'as the cleanup begins'],
    forRelease(['replication', 'is restored from a backup', 'the engine', 'stops', 'as the data is flushed']),
    ['replication', 'is restored from a backup', 'the master', 'stands still', 'as the data is flushed'],
    forRelease([
      'replication',
      'is restored from a backup',
      'a replica',
      'stands still',
      'as the data is flushed',
    ]),
    forRelease([
      'replication',
      'is restored from a backup',
      'the extension',
      'stands still',
      'as the data is flushed',
    ]),
    forRelease(['replication', 'is restored from a backup', 'the master', 'stops', 'as the data is flushed']),
    forRelease(['sentinel', 'is restored from a backup', 'a sentinel', 'stops', 'as the data is flushed']),
  ]));
