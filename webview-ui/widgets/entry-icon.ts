import type { TimelineEntry, TimelineKind, Topic } from '../../src/core/activity/entry';
import type { IconName } from './icons';

const BY_KIND: Readonly<Record<TimelineKind, IconName>> = {
  failover: 'arrow-swap',
  operation: 'inspect',
  engine: 'output',
  sentinel: 'eye',
  role: 'sync',
  cluster: 'sync',
};

const BY_TOPIC: Readonly<Record<Topic, IconName>> = {
  add: 'add',
  remove: 'close',
  start: 'debug-start',
  stop: 'debug-stop',
  restart: 'debug-restart',
  pause: 'debug-pause',
  slots: 'move',
  data: 'save',
};

/** The icon of an entry, in the activity and on the chart. */
export function entryIcon({ kind, severity, topic, drill, moves, programs }: TimelineEntry): IconName {
  if (severity === 'error') return 'error';
  if (drill) return 'beaker';
  if (severity === 'warning' && kind !== 'failover' && topic !== 'stop' && topic !== 'pause')
    return 'warning';
  if (topic && Object.hasOwn(BY_TOPIC, topic)) return BY_TOPIC[topic];
  if (moves) return 'move';
  return programs ? 'plug' : BY_KIND[kind];
}
