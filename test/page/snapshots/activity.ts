import type { ActivityEntry, ActivityStep } from '../../../src/core/model/activity-entry';
import { text } from '../../../src/core/model/text';
import { NOW } from './nodes';

const step = (
  i: number,
  offsetMs: number,
  kind: ActivityStep['kind'],
  severity: ActivityStep['severity'],
  what: ActivityStep['what'],
): ActivityStep => ({ id: `f.${i}`, offsetMs, kind, severity, what, nodes: [] });

/** A failover by sentinels, from a recording. */
export const failover: ActivityEntry = {
  id: 'f',
  at: NOW - 120_000,
  kind: 'failover',
  severity: 'warning',
  what: text('{0} → {1}: a new master after {2}', 'sessions-6379', 'sessions-6380', '6.2 s'),
  nodes: ['sessions/sessions-6379', 'sessions/sessions-6380'],
  steps: [
    step(0, 0, 'engine', 'warning', text('{0} stopped', 'sessions-6379')),
    step(1, 5040, 'sentinel', 'warning', text('{0} is not responding', 'sessions-6379')),
    step(
      2,
      5160,
      'sentinel',
      'error',
      text('enough sentinels agree that {0} is down ({1}, with a quorum of {2})', 'sessions-6379', 2, 2),
    ),
    step(3, 6240, 'role', 'good', text('{0} became master', 'sessions-6380')),
    step(4, 6910, 'role', 'good', text('{0} follows {1}', 'sessions-6381', 'sessions-6380')),
  ],
};

/** Oldest first, as the extension sends it. */
export const happened: readonly ActivityEntry[] = [
  {
    id: 'a',
    at: NOW - 26 * 3_600_000,
    kind: 'engine',
    severity: 'good',
    what: text('{0} started', 'sessions-6379'),
    nodes: [],
  },
  failover,
  {
    id: 'b',
    at: NOW - 60_000,
    kind: 'sentinel',
    severity: 'info',
    what: text('{0}: {1}', 'sessions-sentinel-2', text('found {0}', 'sessions-sentinel-3')),
    nodes: [],
  },
  {
    id: 'c',
    at: NOW - 40_000,
    kind: 'cluster',
    severity: 'error',
    what: text('the cluster is down'),
    nodes: [],
  },
  {
    id: 'd',
    at: NOW - 20_000,
    kind: 'operation',
    severity: 'good',
    what: text('{0} verified', 'sessions'),
    nodes: [],
  },
  {
    id: 'e',
    at: NOW - 4000,
    kind: 'role',
    severity: 'info',
    what: text('{0} became master', 'sessions-6380'),
    nodes: [],
  },
];

/** This many entries, a second apart, oldest first. */
export const many = (count: number): ActivityEntry[] =>
  Array.from({ length: count }, (_, i) => ({
    id: `m${i}`,
    at: NOW - (count - i) * 1000,
    kind: 'engine',
    severity: 'info',
    what: text('{0} started', `node-${i}`),
    nodes: [],
  }));

/** The same failover as versions store it that record who took over. */
export const takeover: ActivityEntry = {
  ...failover,
  takeover: { from: 'sessions/sessions-6379', to: 'sessions/sessions-6380' },
};
