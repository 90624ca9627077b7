import { randomUUID } from 'node:crypto';
import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { OperationContext } from '../../core/model/operation-context';
import {
  isValidTrafficRate,
  MAX_TRAFFIC_RATE,
  SAMPLE_KEY_PREFIX,
  type SampleTrafficOptions,
  trafficSenderClientName,
} from '../../core/model/sample-traffic';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { queryTopology } from '../find-topologies';
import type { Proposal } from '../proposal';
import { makeTopologyPermanent } from '../temporary/keep-topology';
import { KeyRouter } from './key-router';
import { trafficSenders } from './running-traffic';
import { HOT_KEY, SAMPLE_KEY_COUNT } from './sample-data';
import { deleteSampleData, writeSampleData } from './sample-keys';
import {
  sendTraffic,
  type TrafficCounts,
  type TrafficEndCause,
  type TrafficEndReasonWithoutDetails,
} from './send-traffic';

export interface TrafficResult extends Readonly<TrafficCounts> {
  readonly reason: TrafficEndCause['reason'];
  readonly removedKeys: number;
  readonly summary: Text;
}

export interface RunningTraffic {
  readonly counts: Readonly<TrafficCounts>;
  /** Rejects with a Failure if the keys could not be removed. */
  readonly whenEnded: Promise<TrafficResult>;
  stop(sampleData: 'keep' | 'remove'): Promise<void>;
}

/** Explains why a number is not a valid rate; undefined if it is valid. */
export const trafficRateProblem = (rate: number): Text | undefined =>
  isValidTrafficRate(rate)
    ? undefined
    : text('The rate must be a whole number from 1 to {0}.', MAX_TRAFFIC_RATE);

/** Plans sample traffic, which replaces any that is running. It does not lock the topology. @throws Failure */
export function proposeTraffic(
  app: Application,
  topology: TopologySnapshot,
  traffic: SampleTrafficOptions,
): Proposal<RunningTraffic> {
  const problem = trafficRateProblem(traffic.rate);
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
    stepLines: [
      text('Create {0} keys under {1} in database 0', formatCount(SAMPLE_KEY_COUNT), `${SAMPLE_KEY_PREFIX}*`),
      text('Read and write them: {0}', describeTraffic(traffic)),
    ],
    run: (operation) => startTraffic(app, topology.id, traffic, operation),
  };
}

export const describeTraffic = ({ rate, hotKey }: SampleTrafficOptions): Text =>
  hotKey
    ? text('{0} commands/s, half of them on key {1}', formatCount(rate), HOT_KEY)
    : text('{0} commands/s, spread evenly', formatCount(rate));

async function startTraffic(
  app: Application,
  id: string,
  traffic: SampleTrafficOptions,
  operation: OperationContext,
): Promise<RunningTraffic> {
  const senderId = randomUUID();
  const router = new KeyRouter(app.monitor, id, trafficSenderClientName(traffic));
  try {
    operation.reportStep(text('Writing sample data'));
    const topology = await queryTopology(app, id);
    assertActionPossible(topology, 'sendTraffic');
    await makeTopologyPermanent(app, topology, operation);
    await writeSampleData(router, senderId, operation.signal);
  } catch (error) {
    router.close();
    throw error;
  }
  await trafficSenders.get(id)?.stop('keep');
  logActivity(app, id, text('Sample traffic started: {0}', describeTraffic(traffic)));

  const stopController = new AbortController();
  const counts: TrafficCounts = { succeeded: 0, failed: 0 };
  // An engine that is no longer shown keeps its last snapshots, so the sender itself would not notice.
  const unsubscribe = app.engineSessions.subscribe(() => {
    if (!app.engineSessions.all.some(({ monitor }) => monitor === app.monitor)) stopController.abort('keep');
  });
  const ended = sendTraffic(router, senderId, traffic, counts, stopController.signal)
    // A copy, because closing the connections fails the commands that are under way.
    .then((ending) => ({ ending, finalCounts: { ...counts } }))
    .finally(() => {
      unsubscribe();
      router.close();
      if (trafficSenders.get(id) === runningTraffic) trafficSenders.delete(id);
    })
    .then(async ({ ending, finalCounts }): Promise<TrafficResult> => {
      const { reason } = ending;
      const summary =
        reason === 'memory'
          ? text('Sample traffic stopped: {0}', ending.memoryShortage)
          : END_MESSAGES[reason];
      if (['memory', 'restore', 'topologyStopped', 'keysRemoved'].includes(reason))
        logActivity(app, id, summary);
      const shouldRemoveKeys = reason === 'memory' || stopController.signal.reason === 'remove';
      return {
        ...finalCounts,
        reason,
        summary,
        removedKeys: shouldRemoveKeys ? await removeSampleKeys(app, id, reason === 'stopped', senderId) : 0,
      };
    });
  const runningTraffic: RunningTraffic = {
    counts,
    whenEnded: ended,
    async stop(sampleData) {
      stopController.abort(sampleData);
      await Promise.allSettled([ended]);
    },
  };
  trafficSenders.set(id, runningTraffic);
  return runningTraffic;
}

/** Whether this or any other window or process is sending sample traffic. */
export const hasSampleTraffic = ({ id, nodes }: TopologySnapshot): boolean =>
  trafficSenders.has(id) ||
  nodes.some(({ pollResult }) => pollResult.kind === 'data' && pollResult.server.sampleTraffic);

/** Stops the sample traffic of any window or process, and deletes its keys. @returns their number @throws Failure */
export async function stopTrafficAndRemoveKeys(
  app: Application,
  topology: TopologySnapshot,
): Promise<number> {
  const hadTraffic = hasSampleTraffic(topology);
  await trafficSenders.get(topology.id)?.stop('keep');
  return removeSampleKeys(app, topology.id, hadTraffic);
}

async function removeSampleKeys(
  app: Application,
  id: string,
  mentionsStop: boolean,
  senderId?: string,
): Promise<number> {
  const removedCount = await deleteSampleData(app.monitor, id, senderId);
  if (removedCount > 0) logActivity(app, id, describeSampleRemoval(removedCount, mentionsStop));
  return removedCount;
}

/** @param mentionsStop whether traffic was stopped, and no other message says so */
export function describeSampleRemoval(keyCount: number, mentionsStop = false): Text {
  if (keyCount === 0) return mentionsStop ? END_MESSAGES.stopped : text('There is no sample data');
  return mentionsStop
    ? text('Sample traffic stopped, and its {0} keys were removed', formatCount(keyCount))
    : text('Sample data removed: {0} keys', formatCount(keyCount));
}

const logActivity = ({ activity }: Application, id: string, what: Text): void =>
  activity.addEvent(id, { severity: 'info', what, nodes: [] });

const NOT_RUNNING_MESSAGE = text('Sample traffic stopped because no node is running');

const END_MESSAGES: Readonly<Record<TrafficEndReasonWithoutDetails, Text>> = {
  stopped: text('Sample traffic stopped'),
  keysRemoved: text('Sample traffic stopped because its data is gone'),
  replaced: text('Sample traffic was taken over by another window or command'),
  restore: text('Sample traffic stopped because data is being restored'),
  topologyStopped: NOT_RUNNING_MESSAGE,
  topologyGone: NOT_RUNNING_MESSAGE,
};
