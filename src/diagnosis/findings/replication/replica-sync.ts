import { bufferOverflows } from '../../../core/logs/log-causes';
import { formatBytes } from '../../../core/model/format';
import { lastingLag } from '../../../core/model/health/replica-progress';
import type { LogEntry } from '../../../core/model/observed/evidence';
import { evidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfLostReplica } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import { defineRule, onEach } from '../define-rule';
import { commandOn, logCommand, nextStep, tryCommand } from '../next-step';
import { mastersIn, replicasIn } from '../roles';

export const replicaBehind = defineRule({
  id: 'replica-behind',
  uses: ['config', 'acl'],
  summary: 'A connected replica stays behind its master',
  severities: ['warning'],
  afterMs: 2000,
  find: onEach(replicasIn, ({ node, facts }, snapshot) => {
    const lag = facts.link === 'up' ? lastingLag(node, snapshot) : undefined;
    if (lag === undefined) return undefined;
    return {
      what: text('{0} keeps lagging behind its master, currently by {1}', node.name, formatBytes(lag)),
      why: text(
        'The replica returns outdated data. If it is promoted, the writes that it has not received are lost.',
      ),
      evidence: [
        evidenceLine(
          node,
          `slave_repl_offset:${facts.offset}, master_last_io_seconds_ago:${facts.lastIoSeconds}`,
        ),
      ],
      remedy: text(
        'Its replication link is up, so the lag comes from its CPU limit, slow commands, the network or CLIENT PAUSE. Next, run: {0}',
        commandOn(node, 'SLOWLOG', 'GET'),
      ),
      explains: symptomsOfLostReplica(node, snapshot),
    };
  }),
});

/** Full syncs per replica within a minute that restarts and a change of master cannot explain. */
const TOO_MANY = 4;

/** A replica in a loop is connected for a moment after each copy. */
const JUST_NOW_MS = 15_000;

/** The times that a master's log shows it dropping a replica, and that its current limit would not have prevented. */
function overflowsOf({ evidence }: NodeSnapshot): readonly LogEntry[] {
  const limits = (evidence?.config?.replicaBufferLimit ?? '1').split(' ', 2).map(Number);
  return bufferOverflows(evidence?.log ?? [], Math.min(...limits.filter((limit) => limit > 0)));
}

const SYNC_REQUEST = /asks for synchronization/;

function whySyncsRepeat(log: readonly LogEntry[] | undefined, overflow: LogEntry | undefined): Text {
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
export const syncLoop = defineRule({
  id: 'sync-loop',
  uses: ['config', 'log', 'acl'],
  summary: 'Full synchronizations are repeated again and again',
  severities: ['error'],
  repairs: ['enlargeReplicaBuffer'],
  find: onEach(mastersIn, ({ node, facts }, snapshot) => {
    const { counters, earlier = counters, config, log } = node.evidence ?? {};
    if (!counters || !earlier) return undefined;
    const copies =
      counters.replicationId === earlier.replicationId ? counters.fullSyncs - earlier.fullSyncs : 0;
    const isCounted = copies >= TOO_MANY * Math.max(1, facts.replicas.length);
    const unlinked = replicasIn(snapshot).filter(
      (r) => r.facts.link === 'down' && masterOf(r.node, snapshot) === node,
    );
    const overflows = overflowsOf(node);
    const last = overflows.at(-1);
    const isRepeated = (last?.at ?? 0) - (overflows[0]?.at ?? 0) > 100;
    const isCurrent = unlinked.length > 0 || Math.abs(counters.at - (last?.at ?? 0)) < JUST_NOW_MS;
    if (!isCounted && !(isRepeated && isCurrent)) return undefined;
    const hasOtherCause = log !== undefined && last === undefined;
    // An overflow would be logged between two attempts, so the end of the log must reach that far back.
    const isRuledOut =
      (log ?? []).filter(({ message }) => SYNC_REQUEST.test(message)).length >
      Math.max(1, facts.replicas.length, unlinked.length);
    return {
      what: isCounted
        ? text(
            '{0} performed {1} full synchronizations within {2} s',
            node.name,
            copies,
            Math.round((counters.at - earlier.at) / 1000),
          )
        : text('{0} keeps disconnecting replicas because their output buffer overflows', node.name),
      why: whySyncsRepeat(log, last),
      evidence: [
        evidenceLine(node, `sync_full:${counters.fullSyncs}`),
        config && evidenceLine(node, `client-output-buffer-limit … slave ${config.replicaBufferLimit}`),
        last && evidenceLine(node, last.message.replace(/ (?!addr=|omem=)[\w-]+=\S*/g, '')),
      ],
      remedy: hasOtherCause
        ? nextStep(
            [isRuledOut && text('the output buffer limit')],
            tryCommand(logCommand(unlinked[0]?.node ?? node)),
          )
        : { kind: 'enlargeReplicaBuffer', node: node.id },
      explains: [{ rules: ['link-unexplained'], on: unlinked.map((r) => r.node.id) }],
    };
  }),
});
