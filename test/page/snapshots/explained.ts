import type { ActivityEntry, ActivityStep } from '../../../src/core/model/activity-entry';
import { type Text, text } from '../../../src/core/model/text';
import { activityEventText as words } from '../../../src/core/stored/event-texts';
import { NOW } from './nodes';

const [OLD, NEW, OTHER] = ['sessions-6379', 'sessions-6380', 'sessions-6381'];
const by = (sentinel: number, what: Text): Text => text('{0}: {1}', `sessions-sentinel-${sentinel}`, what);

type Row = readonly [offsetMs: number, severity: ActivityStep['severity'], what: Text, ...details: Text[]];

const failover = (
  id: string,
  severity: ActivityEntry['severity'],
  what: Text,
  ...rows: Row[]
): ActivityEntry => ({
  id,
  at: NOW - 150_000,
  kind: 'failover',
  severity,
  what,
  nodes: [],
  steps: rows.map(([offsetMs, level, said, ...details], i) => ({
    id: `${id}.${i}`,
    offsetMs,
    kind: 'sentinel',
    severity: level,
    what: said,
    ...(details.length > 0 && { details }),
    nodes: [],
  })),
});

const KILLED: Row = [0, 'error', words('killed', OLD, 137)];
const SDOWN: Row = [5040, 'warning', by(1, words('downAfter', OLD, 5))];

export const fullResync: ActivityEntry = {
  id: 'resync',
  at: NOW - 30_000,
  kind: 'role',
  severity: 'good',
  what: text('{0}: {1}', words('linkUp', OTHER, NEW), words('fullResyncOfAbout', '3.1 MB')),
  details: [text('{0} {1}', words('beyondBacklog', NEW), words('backlogSize', '1.0 MB'))],
  nodes: [],
};

export const wonByPriority = failover(
  'won',
  'warning',
  words('newMasterAfter', OLD, NEW, '6.2 s'),
  KILLED,
  SDOWN,
  [5110, 'error', words('sentinelsAgree', OLD, 2, 2)],
  [5190, 'info', by(1, words('leadsWith', 3, 3)), words('sentinelsNeeded', 2, 2)],
  [
    5280,
    'info',
    words('chosenFor', NEW, words('byPriority')),
    words('priorities', 10, OTHER, 100),
    words('orderOfChoice'),
  ],
  [6240, 'good', words('isMaster', NEW)],
  [
    6910,
    'good',
    text('{0}: {1}', words('follows', OTHER, NEW), words('partialResync', '412 B')),
    words('fromBacklog', NEW),
  ],
);

export const notElected = failover(
  'lost',
  'error',
  words('failoverAborted', OLD),
  KILLED,
  SDOWN,
  [5040, 'error', words('sentinelsAgree', OLD, 1, 1)],
  [5040, 'info', by(1, words('failoverRequested', OLD))],
  [
    15_500,
    'error',
    by(1, words('aborts', OLD, words('onlyVotes', 1, 3))),
    words('sentinelsNeeded', 2, 1),
    words('triesAgain', '2 min'),
  ],
);
