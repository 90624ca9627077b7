import type { ActivityEntry, ActivityIconKind, ActivityKind } from '../../src/core/model/activity-entry';
import type { IconName } from './icons';

const ICONS_BY_KIND: Readonly<Record<ActivityKind, IconName>> = {
  failover: 'arrow-swap',
  operation: 'inspect',
  engine: 'output',
  sentinel: 'eye',
  role: 'sync',
  cluster: 'sync',
};

const ICONS_BY_TOPIC: Readonly<Record<ActivityIconKind, IconName>> = {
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
export function activityEntryIcon({
  kind,
  severity,
  topic,
  drill,
  moves,
  programs,
}: ActivityEntry): IconName {
  if (severity === 'error') return 'error';
  if (drill) return 'beaker';
  if (severity === 'warning' && kind !== 'failover' && topic !== 'stop' && topic !== 'pause')
    return 'warning';
  if (topic && Object.hasOwn(ICONS_BY_TOPIC, topic)) return ICONS_BY_TOPIC[topic];
  if (moves) return 'move';
  return programs ? 'plug' : ICONS_BY_KIND[kind];
}
