import { formatTimestamp, noteReportPart, type ReportCell, type ReportPart } from '../../core/document';
import { parseServerLog } from '../../core/model/parse/parse-log';
import type { TopologyShape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { ConsoleEntry } from '../console/entry';
import { EVIDENCE_IDS_BY_SHAPE, type ExerciseEvidenceId, latestEvidenceEntries } from '../goals/evidence';
import { isReportNodeInfoList } from '../goals/layout';
import { commandAndReplyLines } from './exercise-steps';

/** `interpretation` is shown only for replies that were collected. `isWide`: the lines are too long for columns. */
const EVIDENCE_CAPTIONS: Readonly<
  Record<ExerciseEvidenceId, { readonly title: Text; readonly interpretation: Text; readonly isWide?: true }>
> = {
  unlinked: {
    title: text('Roles before the setup'),
    interpretation: text('Every node is a master of its own.'),
  },
  linked: {
    title: text('Roles once replication is set up'),
    interpretation: text('The master lists its replicas, and each of them reports that its link is up.'),
  },
  copied: {
    title: text('The key on each node'),
    interpretation: text('The master’s key is on every replica too.'),
  },
  refused: {
    title: text('Replicas refuse writes'),
    interpretation: text(
      'READONLY is the expected reply: only the master takes writes. XX keeps this test from creating a key.',
    ),
    isWide: true,
  },
  config: {
    title: text('The file sentinel.conf'),
    interpretation: text(
      'The monitor line has the master’s name, address and port, and the quorum; down-after-milliseconds is how long it may be silent. A sentinel saves its settings and the nodes that it has found, but omits defaults, such as failover-timeout 180000 and parallel-syncs 1.',
    ),
  },
  quorum: {
    title: text('The sentinels can reach their quorum'),
    interpretation: text('The sentinels have found each other, and are enough for a failover.'),
    isWide: true,
  },
  log: {
    title: text('The sentinels’ log, and the failover’s timeline'),
    interpretation: text('Every sentinel has switched to the new master.'),
  },
  promoted: {
    title: text('Roles while the old master is down'),
    interpretation: text('A former replica is the master, and the sentinels give clients its address.'),
  },
  rejoined: {
    title: text('The old master returns as a replica'),
    interpretation: text('The old master has not got its role back: it replicates the new one.'),
  },
  copiedAgain: {
    title: text('The key on each node after the failover'),
    interpretation: text('The new master’s key is on every replica, the old master included.'),
  },
  alone: {
    title: text('The cluster’s state before the setup'),
    interpretation: text('The node runs in cluster mode, but knows only itself.'),
  },
  clusterInfo: {
    title: text('The cluster’s state after the setup'),
    interpretation: text('All slots are assigned, and the cluster is up.'),
  },
  clusterNodes: {
    title: text('The cluster’s nodes'),
    interpretation: text(
      'A master’s line ends with its slots, and a replica’s line has the id of its master.',
    ),
  },
  slots: {
    title: text('Who serves which slots'),
    interpretation: text(
      'Each item has a first and a last slot, and the master’s address. A replica follows once its replication offset is above 0.',
    ),
  },
  redirected: {
    title: text('A redirection'),
    interpretation: text(
      'MOVED is the expected reply: it names the key’s slot and its owner. The owner answers itself, with (nil) if there is no such key.',
    ),
    isWide: true,
  },
  spread: {
    title: text('The number of keys on each node'),
    interpretation: text('Each master and its replicas have keys.'),
  },
};

/** The replies that Topology Lab collected from the servers, and when. */
export function verificationParts(shape: TopologyShape, entries: readonly ConsoleEntry[]): ReportPart[] {
  const ids: readonly ExerciseEvidenceId[] = EVIDENCE_IDS_BY_SHAPE[shape];
  const missingIds = ids.filter((id) => latestEvidenceEntries(entries, id).length === 0);
  const parts = ids
    .filter((id) => !missingIds.includes(id))
    .flatMap((id, i): ReportPart[] => {
      const { title, interpretation, isWide } = EVIDENCE_CAPTIONS[id];
      const evidenceEntries = latestEvidenceEntries(entries, id);
      const replies: ReportPart = {
        kind: 'columns',
        columns: isWide
          ? [evidenceEntries.flatMap(commandAndReplyLines)]
          : evidenceEntries.map(commandAndReplyLines),
      };
      return [
        {
          kind: 'subheading',
          title: text('Check {0}: {1}', i + 1, title),
          aside: text('Collected by Topology Lab, {0}', formatTimestamp(evidenceEntries[0]?.at ?? 0)),
        },
        ...(id === 'log' ? failoverParts(evidenceEntries) : [replies]),
        noteReportPart(interpretation),
      ];
    });
  if (missingIds.length === 0) return parts;
  return [
    ...parts,
    noteReportPart(text('Not collected:')),
    { kind: 'list', items: missingIds.map((id) => EVIDENCE_CAPTIONS[id].title) },
  ];
}

/**
 * The events of a failover, by how their log message begins. `nodes` are those that the message names, in its order.
 */
const FAILOVER_EVENT_DESCRIBERS: Readonly<Record<string, (...nodes: string[]) => Text>> = {
  '+sdown master': (node) => text('{0} is subjectively down', node),
  '+odown': (node) => text('A quorum agrees: {0} is objectively down', node),
  '+elected-leader': () => text('A leader is elected'),
  '+selected-slave': (node) => text('The leader chooses {0}', node),
  '+promoted-slave': (node) => text('{0} has been promoted', node),
  '+switch-master': (from, to) => text('The master has changed from {0} to {1}', from, to),
};

const promotedAt = ({ reply }: ConsoleEntry): number =>
  parseServerLog(reply.join('\n')).findLast(({ message }) => message.startsWith('+promoted-slave'))?.at ?? 0;

/**
 * The log of the sentinel that led the last failover, the ends of the others' logs, and a table of the leader's events.
 */
function failoverParts(logs: readonly ConsoleEntry[]): ReportPart[] {
  const [leader, ...others] = [...logs].sort((a, b) => promotedAt(b) - promotedAt(a));
  if (!leader) return [];
  const layout = logs.map((log) => log.layout).find(isReportNodeInfoList) ?? [];
  const log = parseServerLog(leader.reply.join('\n'));
  const lastFailoverLog = log.slice(
    log.slice(0, -1).findLastIndex(({ message }) => message.startsWith('+switch-master')) + 1,
  );
  const events = Object.entries(FAILOVER_EVENT_DESCRIBERS).flatMap(([messagePrefix, describe]) => {
    const { at, message = '' } =
      lastFailoverLog.findLast((one) => one.message.startsWith(messagePrefix)) ?? {};
    const nodes = [...message.matchAll(/ (\S+) (\d+)(?= |$)/g)]
      .map(([, host, port]) => `${host}:${port}`)
      .map((nodeAddress) => layout.find(({ address }) => address === nodeAddress)?.name ?? nodeAddress);
    return at ? [{ at, start: messagePrefix, what: describe(...nodes) }] : [];
  });
  const mainEventLines = (one: ConsoleEntry): ReportCell[] =>
    commandAndReplyLines({
      ...one,
      reply: one.reply.filter((line) => /\+(monitor|switch-master)/.test(line)),
    });
  return [
    { kind: 'lines', lines: commandAndReplyLines(leader) },
    { kind: 'lines', lines: others.flatMap(mainEventLines) },
    {
      kind: 'grid',
      head: [text('Time in the log'), text('Seconds elapsed'), text('Event'), text('What it means')],
      rows: events.map(({ at, start, what }) => [
        new Date(at).toISOString().slice(11, 23),
        ((at - (events[0]?.at ?? at)) / 1000).toFixed(2),
        start,
        what,
      ]),
    },
  ];
}
