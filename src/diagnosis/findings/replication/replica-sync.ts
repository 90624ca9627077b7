import { formatBytes } from '../../../core/model/format';
import { sustainedLagBytes } from '../../../core/model/health/replica-progress';
import type { ServerLogEntry } from '../../../core/model/observed/evidence/log';
import { quotedEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfLostReplica } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import { findReplicaBufferOverflows } from '../../logs/log-causes';
import { mastersIn, replicasIn } from '../../roles';
import { defineRule, matchEachNodeOf } from '../define-rule';
import { adviseNextStep, adviseRunningCommand, redisCliLineFor, showLogCommandLine } from '../next-step';

export const replicaBehindRule = defineRule({
  id: 'replica-behind',
  optionalInputs: ['config', 'acl'],
  summary: 'A connected replica stays behind its master',
  severities: ['warning'],
  reportAfterMs: 2000,
  find: matchEachNodeOf(replicasIn, ({ node, replication }, snapshot) => {
    const lag = replication.linkStatus === 'up' ? sustainedLagBytes(node, snapshot) : undefined;
    if (lag === undefined) return undefined;
    return {
      what: text('{0} keeps lagging behind its master, currently by {1}', node.name, formatBytes(lag)),
      why: text(
        'The replica returns outdated data. If it is promoted, the writes that it has not received are lost.',
      ),
      evidence: [
        quotedEvidenceLine(
          node,
          `slave_repl_offset:${replication.offset}, master_last_io_seconds_ago:${replication.lastIoSeconds}`,
        ),
      ],
      remedy: text(
        'Its replication link is up, so the lag comes from its CPU limit, slow commands, the network or CLIENT PAUSE. Next, run: {0}',
        redisCliLineFor(node, 'SLOWLOG', 'GET'),
      ),
      symptoms: symptomsOfLostReplica(node, snapshot),
    };
  }),
});

/** Full syncs per replica within a minute that restarts and a change of master cannot explain. */
const SYNC_LOOP_THRESHOLD = 4;

/** A replica in a loop is connected for a moment after each copy. */
const MAX_OVERFLOW_AGE_MS = 15_000;

/**
 * The log entries in which a master drops a replica for an overflow that its current limit would not have prevented.
 */
function bufferOverflowsOf({ evidence }: NodeSnapshot): readonly ServerLogEntry[] {
  const limits = (evidence?.config?.replicaBufferLimit ?? '1').split(' ', 2).map(Number);
  return findReplicaBufferOverflows(evidence?.log ?? [], Math.min(...limits.filter((limit) => limit > 0)));
}

const SYNC_REQUEST_PATTERN = /asks for synchronization/;

function whySyncsRepeat(
  log: readonly ServerLogEntry[] | undefined,
  overflow: ServerLogEntry | undefined,
): Text {
  if (overflow)
    return text(
      'Writes that arrive during a full synchronization exceed the output buffer limit, so the replication link is closed and the synchronization starts over.',
    );
  return log
    ? text(
        'Its replicas keep restarting their synchronization. The master’s log shows no overflow of their output buffers.',
      )
    : text(
        'Its replicas keep restarting their synchronization. The usual cause is an overflow of their output buffers, but the master’s log, which would show it, was not read.',
      );
}

/** A master that keeps starting full syncs, according to its counters or its log. */
export const fullSyncLoopRule = defineRule({
  id: 'sync-loop',
  optionalInputs: ['config', 'log', 'acl'],
  summary: 'Full synchronizations are repeated again and again',
  severities: ['error'],
  repairKinds: ['enlargeReplicaBuffer'],
  find: matchEachNodeOf(mastersIn, ({ node, replication }, snapshot) => {
    const { counters, earlierCounters: earlier = counters, config, log } = node.evidence ?? {};
    if (!counters || !earlier) return undefined;
    const fullSyncCount =
      counters.replicationId === earlier.replicationId ? counters.fullSyncs - earlier.fullSyncs : 0;
    const exceedsThreshold = fullSyncCount >= SYNC_LOOP_THRESHOLD * Math.max(1, replication.replicas.length);
    const disconnectedReplicas = replicasIn(snapshot).filter(
      (r) => r.replication.linkStatus === 'down' && masterOf(r.node, snapshot) === node,
    );
    const overflows = bufferOverflowsOf(node);
    const lastOverflow = overflows.at(-1);
    const isRepeated = (lastOverflow?.at ?? 0) - (overflows[0]?.at ?? 0) > 100;
    const isStillHappening =
      disconnectedReplicas.length > 0 ||
      Math.abs(counters.at - (lastOverflow?.at ?? 0)) < MAX_OVERFLOW_AGE_MS;
    if (!exceedsThreshold && !(isRepeated && isStillHappening)) return undefined;
    const hasOtherCause = log !== undefined && lastOverflow === undefined;
    // An overflow would be logged between two attempts, so the end of the log must reach that far back.
    const isOverflowRuledOut =
      (log ?? []).filter(({ message }) => SYNC_REQUEST_PATTERN.test(message)).length >
      Math.max(1, replication.replicas.length, disconnectedReplicas.length);
    return {
      what: exceedsThreshold
        ? text(
            '{0} performed {1} full synchronizations within {2} s',
            node.name,
            fullSyncCount,
            Math.round((counters.at - earlier.at) / 1000),
          )
        : text('{0} keeps disconnecting replicas because their output buffer overflows', node.name),
      why: whySyncsRepeat(log, lastOverflow),
      evidence: [
        quotedEvidenceLine(node, `sync_full:${counters.fullSyncs}`),
        config && quotedEvidenceLine(node, `client-output-buffer-limit … slave ${config.replicaBufferLimit}`),
        lastOverflow &&
          quotedEvidenceLine(node, lastOverflow.message.replace(/ (?!addr=|omem=)[\w-]+=\S*/g, '')),
      ],
      remedy: hasOtherCause
        ? adviseNextStep(
            [isOverflowRuledOut && text('the output buffer limit')],
            adviseRunningCommand(showLogCommandLine(disconnectedReplicas[0]?.node ?? node)),
          )
        : { kind: 'enlargeReplicaBuffer', node: node.id },
      symptoms: [{ rules: ['link-unexplained'], onlyOnNodeIds: disconnectedReplicas.map((r) => r.node.id) }],
    };
  }),
});
