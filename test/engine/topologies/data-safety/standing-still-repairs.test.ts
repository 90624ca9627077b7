import { describe } from 'vitest';
import { forRelease } from '../../../fixtures/variants';
import { checkFaults } from './check-faults';

describe('repairs', () =>
  checkFaults([
    forRelease(['replication', 'is recreated', 'the engine', 'stands still', 'as its container is replaced']),
    forRelease(['replication', 'is recreated', 'a replica', 'stands still', 'as its container is replaced']),
    forRelease([
      'replication',
      'is recreated',
      'the extension',
      'stands still',
      'as its container is replaced',
    ]),
    ['sentinel', 'is recreated', 'a sentinel', 'stands still', 'as its container is replaced'],
    forRelease(['cluster', 'gets stray keys back', 'the master', 'stands still', 'while keys move']),
    forRelease(['cluster', 'gets stray keys back', 'the target', 'stands still', 'while keys move']),
    forRelease(['cluster', 'gets stray keys back', 'the target', 'stops', 'while keys move']),
    ['cluster', 'gets stray keys back', 'a replica', 'stops', 'while keys move'],
    forRelease(['cluster', 'gets stray keys back', 'the engine', 'stops', 'while keys move']),
    forRelease([
      'cluster',
      'gets unassigned slots back',
      'a replica',
      'stands still',
      'as the slots are assigned',
    ]),
    forRelease(['cluster', 'gets unassigned slots back', 'the engine', 'stops', 'as the slots are assigned']),
    ['cluster', 'gets unassigned slots back', 'the extension', 'stops', 'as the slots are assigned'],
    forRelease([
      'replication',
      'gets a second master as its replica',
      'the master',
      'stands still',
      'as the replica is connected',
    ]),
    forRelease([
      'replication',
      'gets a second master as its replica',
      'a replica',
      'stands still',
      'as the replica is connected',
    ]),
    forRelease([
      'replication',
      'gets a second master as its replica',
      'the engine',
      'stops',
      'as the replica is connected',
    ]),
    ['sentinel', 'gets a second master as its replica', 'a sentinel', 'stops', 'as the replica is connected'],
  ]));
