import { randomUUID } from 'node:crypto';
import type { Application } from '../../core/application';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { OperationContext } from '../../core/model/operation-context';
import { isRate, MAX_RATE, SAMPLE_PREFIX, senderName, type Traffic } from '../../core/model/sample-traffic';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { queryTopology } from '../find-topologies';
import type { Proposal } from '../proposal';
import { keepTopology } from '../temporary/keep-topology';
import { KeyRouter } from './key-router';
import { senders } from './running-traffic';
import { HOT_KEY, SAMPLE_KEYS } from './sample-data';
import { deleteSampleData, writeSampleData } from './sample-keys';
import { type Ending, type PlainReason, sendTraffic, type TrafficCounts } from './send-traffic';

export interface TrafficResult extends Readonly<TrafficCounts> {
  readonly reason: Ending['reason'];
  readonly removedKeys: number;
  readonly summary: Text;
}

export interface RunningTraffic {
  readonly counts: Readonly<TrafficCounts>;
  /** Rejects with a Failure if the keys could not be removed. */
  readonly ended: Promise<TrafficResult>;
  stop(data: 'keep' | 'remove'): Promise<void>;
}

/** Why a number is no rate; undefined if it is one. */
export const rateProblem = (rate: number): Text | undefined =>
  isRate(rate) ? undefined : text('The rate must be a whole number from 1 to {0}.', MAX_RATE);

/** Plans sample traffic, which replaces any that is running. It does not lock the topology. @throws Failure */
export function proposeTraffic(
  app: Application,
  topology: TopologySnapshot,
  traffic: Traffic,
): Proposal<RunningTraffic> {
  const problem = rateProblem(traffic.rate);
  if (problem) throw new Failure(problem);
  return {
    title: text('Write sample data to {0}?', topology.name),
    remarks:
      topology.origin === 'discovered'
        ? [
            text(
              '{0} was created elsewhere. Programs that use it will see the sample keys and be affected by the extra load.',
              topology.name,
            ),
          ]
        : [],
    lines: [
      text('Create {0} keys under {1} in database 0', formatCount(SAMPLE_KEYS), `${SAMPLE_PREFIX}*`),
      text('Read and write them: {0}', describeTraffic(traffic)),
    ],
    run: (operation) => startTraffic(app, topology.id, traffic, operation),
  };
}

export const describeTraffic = ({ rate, hotKey }: Traffic): Text =>
  hotKey
    ? text('{0} commands/s, half of them on key {1}', formatCount(rate), HOT_KEY)
    : text('{0} commands/s, spread evenly', formatCount(rate));

async function startTraffic(
  app: Application,
  id: string,
  traffic: Traffic,
  operation: OperationContext,
): Promise<RunningTraffic> {
  const sender = randomUUID();
  const router = new KeyRouter(app.monitor, id, senderName(traffic));
  try {
    operation.step(text('Writing sample data'));
    const topology = await queryTopology(app, id);
    assertPossible(topology, 'sendTraffic');
    await keepTopology(app, topology, operation);
    await writeSampleData(router, sender, operation.signal);
  } catch (error) {
    router.close();
    throw error;
  }
  await senders.get(id)?.stop('keep');
  note(app, id, text('Sample traffic started: {0}', describeTraffic(traffic)));

  const stopping = new AbortController();
  const counts: TrafficCounts = { succeeded: 0, failed: 0 };
  // An engine that is no longer shown keeps its last snapshots, so the sender itself would not notice.
  const unsubscribe = app.sessions.subscribe(() => {
    if (!app.sessions.all.some(({ monitor }) => monitor === app.monitor)) stopping.abort('keep');
  });
  const ended = sendTraffic(router, sender, traffic, counts, stopping.signal)
    // A copy, because closing the connections fails the commands that are under way.
    .then((ending) => ({ ending, sent: { ...counts } }))
    .finally(() => {
      unsubscribe();
      router.close();
      if (senders.get(id) === running) senders.delete(id);
    })
    .then(async ({ ending, sent }): Promise<TrafficResult> => {
      const { reason } = ending;
      const summary =
        reason === 'memory' ? text('Sample traffic stopped: {0}', ending.lack) : ENDINGS[reason];
      if (['memory', 'restore', 'topologyStopped', 'keysRemoved'].includes(reason)) note(app, id, summary);
      const removes = reason === 'memory' || stopping.signal.reason === 'remove';
      return { ...sent, reason, summary, removedKeys: removes ? await removeKeys(app, id, sender) : 0 };
    });
  const running: RunningTraffic = {
    counts,
    ended,
    async stop(data) {
      stopping.abort(data);
      await Promise.allSettled([ended]);
    },
  };
  senders.set(id, running);
  return running;
}

/** Stops the sample traffic of any window or process, and deletes its keys. @returns their number @throws Failure */
export async function removeTraffic(app: Application, { id }: TopologySnapshot): Promise<number> {
  await senders.get(id)?.stop('keep');
  return removeKeys(app, id);
}

async function removeKeys(app: Application, id: string, sender?: string): Promise<number> {
  const removed = await deleteSampleData(app.monitor, id, sender);
  if (removed > 0) note(app, id, describeRemoval(removed));
  return removed;
}

export const describeRemoval = (keys: number): Text =>
  keys === 0 ? text('There is no sample data') : text('Sample data removed: {0} keys', formatCount(keys));

const note = ({ timeline }: Application, id: string, what: Text): void =>
  timeline.note(id, { severity: 'info', what, nodes: [] });

const NOT_RUNNING = text('Sample traffic stopped because no node is running');

const ENDINGS: Readonly<Record<PlainReason, Text>> = {
  stopped: text('Sample traffic stopped'),
  keysRemoved: text('Sample traffic stopped because its data is gone'),
  replaced: text('Sample traffic was taken over by another window or command'),
  restore: text('Sample traffic stopped because data is being restored'),
  topologyStopped: NOT_RUNNING,
  topologyGone: NOT_RUNNING,
};
