import {
  formatUnixTime,
  nameValueReportPart,
  noteReportPart,
  type ReportPart,
  type ReportSection,
  type TableRow,
} from '../../core/document';
import { formatBytes, formatDuration } from '../../core/model/format';
import { type InfoFields, parseReplicationFacts, parseServerFacts } from '../../core/model/parse/info';
import { formatSlots } from '../../core/model/slot-ranges';
import type {
  ClusterPeer,
  ClusterView,
  MasterFacts,
  ReplicaFacts,
  SentinelView,
} from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';

export type OptionalReportRow = readonly [TableRow['name'], TableRow['value'] | undefined];

/** A section that is only a list of names and values. */
export const nameValueSection = (title: Text, ...entries: readonly OptionalReportRow[]): ReportSection => ({
  title,
  parts: [nameValueReportPart(...entries)],
});

/** The server process according to INFO: version, age, clients. */
export function serverInfoSection(info: InfoFields): ReportSection {
  const server = parseServerFacts(info);
  return nameValueSection(
    text('Server'),
    [text('Version'), `${server.product} ${server.version}`],
    [text('Mode'), info.get('redis_mode') ?? info.get('server_mode')],
    [
      text('Uptime'),
      server.uptimeSeconds === undefined ? undefined : formatDuration(server.uptimeSeconds * 1000),
    ],
    [text('Run id'), server.runId],
    [text('Connections, including internal ones'), String(server.connectedClients)],
    [text('Commands per second, including internal ones'), String(server.opsPerSecond)],
  );
}

export function memorySection(info: InfoFields): ReportSection {
  const formatByteField = (field: string) => {
    const value = info.get(field);
    return value === undefined ? undefined : formatBytes(Number(value));
  };
  const limit = info.get('maxmemory');
  return nameValueSection(
    text('Memory'),
    [text('Used'), formatByteField('used_memory')],
    [text('Peak'), formatByteField('used_memory_peak')],
    [text('Resident'), formatByteField('used_memory_rss')],
    [text('Limit'), limit === '0' ? text('no limit') : formatByteField('maxmemory')],
    [text('Eviction policy'), info.get('maxmemory_policy')],
    [text('Fragmentation'), info.get('mem_fragmentation_ratio')],
  );
}

export function persistenceSection(info: InfoFields): ReportSection {
  const isAofEnabled = info.get('aof_enabled') === '1';
  const aofSize = info.get('aof_current_size');
  return nameValueSection(
    text('Persistence'),
    [text('Append-only file'), isAofEnabled ? text('on') : text('off')],
    [text('AOF size'), isAofEnabled && aofSize !== undefined ? formatBytes(Number(aofSize)) : undefined],
    [text('Last AOF write'), isAofEnabled ? info.get('aof_last_write_status') : undefined],
    [text('Last AOF rewrite'), isAofEnabled ? info.get('aof_last_bgrewrite_status') : undefined],
    [text('Last snapshot'), formatUnixTime(info.get('rdb_last_save_time'))],
    [text('Last snapshot status'), info.get('rdb_last_bgsave_status')],
    [text('Changes since last snapshot'), info.get('rdb_changes_since_last_save')],
    [text('Snapshot in progress'), info.get('rdb_bgsave_in_progress') === '1' ? text('yes') : undefined],
  );
}

export function keyspaceSection(info: InfoFields): ReportSection {
  const databases = [...info].flatMap(([field, value]) => {
    if (!/^db\d+$/.test(field)) return [];
    const statOf = (name: string) => new RegExp(`${name}=(\\d+)`).exec(value)?.[1] ?? '';
    const ttl = Number(statOf('avg_ttl'));
    return [[field, statOf('keys'), statOf('expires'), ttl > 0 ? formatDuration(ttl) : '-']];
  });
  const title = text('Keyspace');
  if (databases.length === 0) return { title, parts: [noteReportPart(text('No keys.'))] };
  const head = [text('Database'), text('Keys'), text('With expiry'), text('Average TTL')];
  return { title, parts: [{ kind: 'table', head, rows: databases }] };
}

/** The name of the node with this address; undefined if no node of the topology has it. */
export type NodeNameLookup = (ip: string, port: number) => string | undefined;

/** A node's role and replication, as reported by the node itself. */
export function replicationSection(info: ReadonlyMap<string, string>, nameOf: NodeNameLookup): ReportSection {
  const facts = parseReplicationFacts(info);
  if (!facts) return { title: text('Role and replication'), parts: [noteReportPart(text('unknown'))] };
  const parts = facts.role === 'master' ? masterParts(facts, nameOf) : replicaParts(facts, nameOf);
  return { title: text('Role and replication'), parts };
}

function masterParts(facts: MasterFacts, nameOf: NodeNameLookup): ReportPart[] {
  return [
    nameValueReportPart(
      [text('Role'), text('master')],
      [text('Offset'), String(facts.offset)],
      [text('Replication id'), facts.replicationId],
      [text('Backlog'), `${formatBytes(facts.backlogUsedBytes)} / ${formatBytes(facts.backlogSize)}`],
    ),
    facts.replicas.length === 0
      ? noteReportPart(text('No replica is connected.'))
      : {
          kind: 'table',
          head: [text('Replica'), text('State'), text('Offset'), text('Behind'), text('Acknowledged')],
          rows: facts.replicas.map((replica) => [
            describeAddress(replica.ip, replica.port, nameOf),
            replica.state,
            String(replica.offset),
            formatBytes(Math.max(0, facts.offset - replica.offset)),
            text('{0} s ago', replica.lagSeconds),
          ]),
        },
  ];
}

function replicaParts(facts: ReplicaFacts, nameOf: NodeNameLookup): ReportPart[] {
  const linkDownSeconds = facts.linkDownSeconds;
  return [
    nameValueReportPart(
      [text('Role'), text('replica')],
      [text('Master'), describeAddress(facts.masterHost, facts.masterPort, nameOf)],
      [text('Link'), facts.linkStatus],
      [
        text('Link down for'),
        linkDownSeconds === undefined || linkDownSeconds < 0 ? undefined : text('{0} s', linkDownSeconds),
      ],
      [
        text('Last heard from master'),
        facts.lastIoSeconds === undefined ? undefined : text('{0} s ago', facts.lastIoSeconds),
      ],
      [text('Synchronizing with its master'), facts.syncInProgress ? text('yes') : text('no')],
      [text('Offset'), String(facts.offset)],
      [text('Replication id'), facts.replicationId],
      [text('Read only'), facts.readOnly ? text('yes') : text('no')],
      [text('Priority'), String(facts.priority ?? '–')],
    ),
  ];
}

/** "orders-7001 (172.18.0.3:7001)", or only the address if no node has it. */
function describeAddress(ip: string, port: number, nameOf: NodeNameLookup): string {
  const name = nameOf(ip, port);
  const address = `${ip}:${port}`;
  return name === undefined ? address : `${name} (${address})`;
}

/** A cluster node's own view of the cluster: its state, and every node it knows. */
export function clusterViewSection(view: ClusterView, nameOf: NodeNameLookup): ReportSection {
  const self = view.peers.find((p) => p.id === view.myId);
  const parts: ReportPart[] = [
    nameValueReportPart(
      [text('Node id'), view.myId],
      [text('Cluster state'), view.state],
      [text('Slots assigned'), text('{0} of 16384', view.slotsAssigned)],
      [text('Own slots'), self && self.slots.length > 0 ? formatSlots(self.slots, 100) : text('none')],
      [text('Current epoch'), String(view.currentEpoch)],
      [text('Own epoch'), self && String(self.configEpoch)],
    ),
    {
      kind: 'table',
      head: [
        text('Node'),
        text('Id'),
        text('Flags'),
        text('Master'),
        text('Epoch'),
        text('Link'),
        text('Slots'),
      ],
      rows: view.peers.map((peer) => peerRow(peer, view, nameOf)),
    },
  ];
  if (view.open.length > 0)
    parts.push({
      kind: 'table',
      head: [text('Open slot'), text('State'), text('Other node')],
      rows: view.open.map((o) => [String(o.slot), o.kind, peerName(o.peerId, view, nameOf)]),
    });
  return { title: text('The cluster as this node sees it'), parts };
}

function peerRow(peer: ClusterPeer, view: ClusterView, nameOf: NodeNameLookup): string[] {
  return [
    describeAddress(peer.ip, peer.port, nameOf),
    peer.id.slice(0, 8),
    peer.flags.join(','),
    peer.masterId === undefined ? '-' : peerName(peer.masterId, view, nameOf),
    String(peer.configEpoch),
    peer.linkConnected ? 'connected' : 'disconnected',
    peer.slots.length === 0 ? '-' : formatSlots(peer.slots, 100),
  ];
}

function peerName(id: string, view: ClusterView, nameOf: NodeNameLookup): string {
  const peer = view.peers.find((p) => p.id === id);
  return (peer && nameOf(peer.ip, peer.port)) ?? id.slice(0, 8);
}

export interface SentinelDetails {
  readonly kind: 'sentinel';
  readonly info: InfoFields;
  readonly myId: string;
  readonly views: readonly SentinelView[];
}

/** One section per master that the sentinel monitors, with what the sentinel knows about it. */
export function sentinelSections(
  { info, myId, views }: SentinelDetails,
  nameOf: NodeNameLookup,
): ReportSection[] {
  const isInTiltMode = info.get('sentinel_tilt') === '1';
  const overview: ReportSection = {
    title: text('Sentinel'),
    parts: [
      nameValueReportPart(
        [text('Node id'), myId],
        [text('TILT mode'), isInTiltMode ? text('yes: it only observes') : text('no')],
      ),
      ...(views.length === 0 ? [noteReportPart(text('It does not monitor any master.'))] : []),
    ],
  };
  return [overview, ...views.map((view) => monitoredMasterSection(view, nameOf))];
}

function monitoredMasterSection(view: SentinelView, nameOf: NodeNameLookup): ReportSection {
  return {
    title: text('Monitored: {0}', view.masterName),
    parts: [
      nameValueReportPart(
        [text('Master'), describeAddress(view.masterIp, view.masterPort, nameOf)],
        [text('Flags'), view.flags.join(',')],
        [text('Quorum'), String(view.quorum)],
        [text('Quorum check'), view.ckquorumReply],
        [text('Down after'), `${view.downAfterMs} ms`],
        [text('Config epoch'), String(view.configEpoch)],
        [text('Failover'), view.failoverState ?? text('none')],
      ),
      {
        kind: 'table',
        head: [text('Known replica'), text('Flags'), text('Link'), text('Offset')],
        rows: view.replicas.map((replica) => [
          describeAddress(replica.ip, replica.port, nameOf),
          replica.flags.join(','),
          replica.isMasterLinkUp ? 'ok' : 'err',
          String(replica.offset),
        ]),
      },
      {
        kind: 'table',
        head: [text('Known sentinel'), text('Flags'), text('Run id')],
        rows: view.otherSentinels.map((s) => [
          describeAddress(s.ip, s.port, nameOf),
          s.flags.join(','),
          s.runId,
        ]),
      },
    ],
  };
}
