import { readFileSync } from 'node:fs';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { containerSubjectOf, engineActivityEvent } from '../../../../src/core/activity/engine-events';
import { sentinelActivityEvent } from '../../../../src/core/activity/sentinel-events';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observed, sentinel, topology } from '../../../fixtures/offline/observed';

/** A failover after a master was killed, its return, and a manual failover, recorded on real servers. */
export interface Recording {
  readonly image: string;
  readonly nodes: readonly {
    name: string;
    ip: string;
    port: number;
    intended: NodeSnapshot['intendedRole'];
    index: number;
    containerId: string;
  }[];
  readonly events: readonly { action: string; node: string; exitCode?: number; at: number }[];
  readonly messages: readonly (readonly [sentinel: string, at: number, channel: string, payload: string])[];
}

export const RECORDINGS = ['redis-7.0', 'redis-8.0', 'valkey-9.1'].map(
  (name): Recording =>
    JSON.parse(readFileSync(new URL(`fixtures/sentinel-${name}.json`, import.meta.url), 'utf8')),
);

const says = sentinel({ masterName: 'sessions', downAfterMs: 1000 });

const withRunId = (answer: PollResult, myId: string): PollResult =>
  answer.kind === 'sentinel' ? { ...answer, myId } : answer;

/** The recorded topology, with sentinels that responded. */
export function snapshotOf({ nodes, messages }: Recording): TopologySnapshot {
  const leaders = messages.flatMap(([, , channel, payload]) =>
    channel === '+config-update-from' ? [payload.split(' ')] : [],
  );
  const runIdAt = (ip: string) => leaders.find(([, , address]) => address === ip)?.[1] ?? '';
  return topology(
    'sentinel',
    nodes.map(({ name, ip, port, intended, index, containerId }) =>
      observed(index, intended === 'sentinel' ? withRunId(says, runIdAt(ip)) : { kind: 'pending' }, {
        id: `t/${name}`,
        name,
        port,
        intendedRole: intended,
        shard: intended === 'sentinel' ? undefined : 0,
        container: { id: containerId, name, ip },
      }),
    ),
  );
}

/** Replays a recording's events and messages in chronological order. */
export function play(recording: Recording, until = Number.POSITIVE_INFINITY): ActivityLog {
  const snapshot = snapshotOf(recording);
  const activity = new ActivityLog();
  const node = (name: string) => {
    const found = snapshot.nodes.find((n) => n.name === name);
    if (!found) throw new Error(`no node ${name}`);
    return found;
  };
  const events = recording.events.map((event) => ({
    at: event.at,
    note: () =>
      engineActivityEvent(
        event,
        node(event.node),
        activity.lastContainerEvent(containerSubjectOf(`t/${event.node}`))?.state,
      ),
  }));
  const messages = recording.messages.map(([by, at, channel, payload]) => ({
    at,
    note: () => sentinelActivityEvent(snapshot, node(by), channel, payload, at),
  }));
  for (const { at, note } of [...events, ...messages].sort((a, b) => a.at - b.at)) {
    const made = at <= until ? note() : undefined;
    if (made) activity.add(made);
  }
  return activity;
}

/** An entry as a user reads it when expanded. */
export function read(entry: ActivityEntry): string[] {
  return [
    `${entry.kind}: ${render(entry.what)}`,
    ...(entry.steps ?? []).map((s) => `+${s.offsetMs} ${render(s.what)}`),
  ];
}
