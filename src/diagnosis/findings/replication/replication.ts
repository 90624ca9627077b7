import { formatBytes } from '../../../core/model/format';
import { joinFirstNames, joinNames } from '../../../core/model/node-names';
import { isConfiguredAtStart } from '../../../core/model/rules/owners-choice';
import { evidenceLine, formatMasterLinkFields, idsOf, observationLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot, ServerFacts } from '../../../core/model/snapshot';
import { processFactsOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { masterOf, observedRole } from '../../../core/model/topology';
import { offsetRate } from '../../../core/monitor/history/replication-history';
import { LINK_INPUTS } from '../../links/link-ends';
import { withRecreationWarning } from '../../restart-advice';
import { mastersIn, type ReplicaNode, replicasIn, soleMasterOf } from '../../roles';
import {
  combineMatches,
  defineRule,
  type MatchDraft,
  onEachOf,
  quoteFirstFew,
  splitByChoice,
} from '../define-rule';
import { brokenLinks } from './replication-links';

export const chainedReplica = defineRule({
  id: 'chained-replica',
  uses: LINK_INPUTS,
  summary: 'A replica replicates another replica',
  severities: ['info'],
  repairs: ['repoint'],
  afterMs: 10_000,
  find: (snapshot) => {
    const nodesWithBrokenLink = new Set(brokenLinks(snapshot).map((b) => b.node));
    const soleMaster = soleMasterOf(snapshot);
    const chained = replicasIn(snapshot).flatMap(({ node, replication }) => {
      const upstream = masterOf(node, snapshot);
      return upstream && observedRole(upstream) === 'replica' && !nodesWithBrokenLink.has(node)
        ? { node, replication, above: upstream }
        : [];
    });
    // Sentinels change roles without asking the owner, and lose sight of such a replica.
    const isChosen = ({ node, replication }: ReplicaNode): boolean =>
      snapshot.shape === 'replication' &&
      isConfiguredAtStart(node, snapshot, 'replicaof', `${replication.masterHost} ${replication.masterPort}`);
    return splitByChoice(chained, isChosen, (group) =>
      combineMatches(group, (items) => {
        const nodes = items.map(({ node }) => node);
        return {
          what:
            items.length === 1
              ? text('{0} replicates {1}, which is itself a replica', joinNames(nodes), items[0].above.name)
              : text('{0} replicate other replicas', joinFirstNames(nodes)),
          why: text(
            'A replica of a replica lags further behind, stops receiving updates when the replica in between fails, and is unknown to the sentinels.',
          ),
          nodes: idsOf(nodes),
          evidence: items
            .slice(0, 3)
            .flatMap(({ node, replication, above: upstream }) => [
              evidenceLine(node, formatMasterLinkFields(replication)),
              evidenceLine(upstream, 'role:slave'),
            ]),
          remedy: soleMaster
            ? { kind: 'repoint', replicas: idsOf(nodes), master: soleMaster.id }
            : text('First decide which node should be the master.'),
        };
      }),
    );
  },
});

/** Containers with the same image name that was pulled at different times, so that for example `latest` differs. */
export const differingImages = defineRule({
  id: 'differing-images',
  needs: ['container'],
  summary: 'Nodes run different images under the same tag',
  severities: ['info'],
  find: ({ nodes }) => {
    const byName = Map.groupBy(nodes, (n) => n.evidence?.container?.image);
    return [...byName].flatMap(([image, nodesWithImage]) => {
      const imageIds = new Set(nodesWithImage.map((n) => n.evidence?.container?.imageId));
      if (image === undefined || imageIds.size < 2) return [];
      return {
        about: image,
        what: text('Containers with the image name {0} were created from different images', image),
        why: text('The image name now refers to a different image, so the nodes run different versions.'),
        nodes: nodesWithImage.map((n) => n.id),
        evidence: nodesWithImage.map((n) =>
          observationLine(n, `image ${n.evidence?.container?.imageId.slice(0, 19) ?? '?'}`),
        ),
        remedy: withRecreationWarning(
          text('Use a tag with a specific version, and recreate the older containers.'),
          nodesWithImage,
        ),
      };
    });
  },
});

/** A master without persistence that the engine restarts automatically: it comes back empty. */
export const masterWithoutPersistence = defineRule({
  id: 'no-persistence',
  needs: ['process', 'config'],
  uses: ['container'],
  summary: 'A master does not persist its data but restarts automatically',
  severities: ['error'],
  repairs: ['enablePersistence'],
  find: onEachOf(mastersIn, ({ node, replication }) => {
    const config = node.evidence?.config;
    const process = processFactsOf(node);
    if (!config || config.persistent || !process || process.restartPolicy === 'no') return undefined;
    // A master that starts with `appendonly yes` loads its old append-only file, so it comes back outdated, not empty.
    if (replication.replicas.length === 0 || node.evidence?.persistenceAtStart === 'aof') return undefined;
    return {
      what: text('{0} does not persist its data and restarts automatically', node.name),
      why: text(
        'The master restarts within a second without any data. Its replicas then replicate the empty dataset, so all data is lost.',
      ),
      evidence: [
        evidenceLine(node, 'save "", appendonly no'),
        observationLine(node, `restart policy: ${process.restartPolicy}`),
      ],
      remedy: { kind: 'enablePersistence', nodes: [node.id] },
    };
  }),
});

/** A master whose append-only file was turned on or off with CONFIG SET only. */
export const outdatedAtStart = defineRule({
  id: 'outdated-at-start',
  needs: ['container'],
  summary: 'A master will load outdated data when it restarts',
  severities: ['error', 'warning'],
  repairs: ['enablePersistence'],
  find: onEachOf(mastersIn, ({ node }) => {
    const persistenceAtStart = node.evidence?.persistenceAtStart;
    const isAofEnabled = node.answer.kind === 'data' && node.answer.server.appendOnlyFile;
    if (persistenceAtStart === undefined || isAofEnabled === (persistenceAtStart === 'aof')) return undefined;
    return {
      severity: isAofEnabled ? 'warning' : 'error',
      what: text('{0} will load outdated data when it restarts', node.name),
      why: isAofEnabled
        ? text(
            'Its append-only file is on now, but not in its command or configuration file, so the node will not load that file after a restart.',
          )
        : text(
            'Its append-only file is off now, but on in its command or configuration file, so the node will load the old file after a restart, and its replicas will replicate the old data.',
          ),
      evidence: [
        evidenceLine(node, `aof_enabled:${isAofEnabled ? 1 : 0}`),
        observationLine(node, `starts with appendonly ${isAofEnabled ? 'no' : 'yes'}`),
      ],
      remedy: isAofEnabled
        ? text('Save the setting in the node’s configuration file with CONFIG REWRITE.')
        : { kind: 'enablePersistence', nodes: [node.id] },
    };
  }),
});

export const mixedVersions = defineRule({
  id: 'mixed-versions',
  summary: 'Nodes run different versions',
  severities: ['info'],
  find: ({ nodes }) => {
    const nodeVersions = nodes.flatMap((node) =>
      node.answer.kind === 'data' ? [{ node, version: versionOf(node.answer.server) }] : [],
    );
    const versions = [...new Set(nodeVersions.map((v) => v.version))].sort();
    if (versions.length < 2) return [];
    return {
      about: versions.join(' '),
      what: text('Nodes run different versions: {0}', versions.join(', ')),
      why: text('A replica that is older than its master may not understand the replication stream.'),
      nodes: nodeVersions.map((v) => v.node.id),
      evidence: nodeVersions.map(({ node, version }) => observationLine(node, version)),
      remedy: text('Upgrade all nodes to the same version, replicas first.'),
    };
  },
});

const versionOf = ({ product, version }: ServerFacts): string => `${product} ${version}`;

/** Seconds a link should be able to be down without causing a full sync. */
const MIN_BACKLOG_SECONDS = 10;

/** Minimum time between two samples, so that a short burst is not taken for the write rate. */
const MIN_SAMPLE_INTERVAL_MS = 10_000;

const MB = 1024 * 1024;

/** A backlog that fills within seconds at the write rate of the last minute. */
export const smallBacklog = defineRule({
  id: 'small-backlog',
  uses: ['container'],
  summary: 'The replication backlog holds only a few seconds of writes',
  severities: ['info'],
  repairs: ['enlargeBacklog'],
  afterMs: MIN_SAMPLE_INTERVAL_MS,
  // A single diagnosis has only the server's own rate, which still shows a burst 1.6 s after its end. It asks again after 2 s.
  settleMs: 3000,
  find: onEachOf(mastersIn, ({ node, replication }, snapshot) => {
    const rate = writeRateOf(node);
    if (
      replication.replicas.length === 0 ||
      replication.backlogSize <= 0 ||
      !(rate * MIN_BACKLOG_SECONDS > replication.backlogSize)
    )
      return undefined;
    const seconds = Math.max(1, Math.floor(replication.backlogSize / rate));
    return {
      what: text(
        'The backlog of {0} ({1}) holds {2} s of writes',
        node.name,
        formatBytes(replication.backlogSize),
        seconds,
      ),
      why: text(
        'The backlog keeps recent writes for replicas that lose their connection. A replica that is disconnected for longer than the backlog covers needs a full synchronization.',
      ),
      evidence: [
        evidenceLine(node, `repl_backlog_size:${replication.backlogSize}`),
        observationLine(node, `${Math.round(rate)} bytes of writes a second`),
      ],
      remedy: enlargeBacklogRemedy(node, rate),
      isChoice: isConfiguredAtStart(node, snapshot, 'repl-backlog-size'),
    };
  }),
});

/**
 * The backlog is part of the memory that a server may use: a large one evicts keys, or stops all writes. This is how
 * much of that memory it may take.
 */
const MAX_BACKLOG_MEMORY_SHARE = 0.1;

/** A backlog for a minute of writes, or for less if memory is limited. @param rate bytes written per second */
function enlargeBacklogRemedy({ id, answer, evidence }: NodeSnapshot, rate: number): MatchDraft['remedy'] {
  const limits = [
    answer.kind === 'data' ? answer.server.maxMemory : 0,
    evidence?.container?.memoryLimit ?? 0,
  ].filter((limit) => limit > 0);
  const maxMb = Math.floor((Math.min(...limits) * MAX_BACKLOG_MEMORY_SHARE) / MB);
  const bytes = Math.min(Math.ceil((rate * 60) / MB), maxMb) * MB;
  return bytes >= rate * MIN_BACKLOG_SECONDS
    ? { kind: 'enlargeBacklog', node: id, bytes }
    : text(
        'Give the server more memory first, because a backlog for {0} s of writes would take more than a tenth of its memory.',
        MIN_BACKLOG_SECONDS,
      );
}

/** Bytes per second over the last minute, or since the first sample, or else right now; NaN if unknown. */
function writeRateOf({ evidence }: NodeSnapshot): number {
  const { counters, earlier } = evidence ?? {};
  return counters && earlier && counters.at - earlier.at >= MIN_SAMPLE_INTERVAL_MS
    ? offsetRate(earlier, counters)
    : (counters?.currentRate ?? Number.NaN);
}

export const tooFewGoodReplicas = defineRule({
  id: 'too-few-good-replicas',
  needs: ['config'],
  summary: 'A master rejects writes because too few replicas are up to date',
  severities: ['error'],
  afterMs: 5000,
  find: onEachOf(mastersIn, ({ node, replication }) => {
    const { minReplicasToWrite = 0, minReplicasMaxLag = 0 } = node.evidence?.config ?? {};
    if (minReplicasToWrite === 0 || minReplicasMaxLag === 0) return undefined;
    const goodReplicaCount = replication.replicas.filter(
      (r) => r.state === 'online' && r.lagSeconds <= minReplicasMaxLag,
    ).length;
    if (goodReplicaCount >= minReplicasToWrite) return undefined;
    return {
      what: text(
        '{0} rejects writes: {1} replicas are up to date, but {2} are required',
        node.name,
        goodReplicaCount,
        minReplicasToWrite,
      ),
      why: text('With min-replicas-to-write, a master rejects writes rather than risk losing them.'),
      evidence: [
        evidenceLine(
          node,
          `min-replicas-to-write ${minReplicasToWrite}, min-replicas-max-lag ${minReplicasMaxLag}`,
        ),
        observationLine(node, `replicas that are online and within the lag: ${goodReplicaCount}`),
      ],
      remedy: text('Restore the missing replicas, or lower min-replicas-to-write.'),
    };
  }),
});

/** Nodes without a memory limit matter from this share of the machine's memory on. */
const LARGE_MEMORY_SHARE = 0.1;

/** Nodes without a memory limit that together could exhaust the machine's memory. */
export const unlimitedMemory = defineRule({
  id: 'unlimited-memory',
  needs: ['container'],
  summary: 'Large nodes share a host without a memory limit',
  severities: ['info'],
  find: ({ nodes }) => {
    const unlimited = nodes.flatMap((node) => {
      const { counters, container } = node.evidence ?? {};
      if (node.answer.kind !== 'data' || !counters || !container) return [];
      const { maxMemory, usedMemory } = node.answer.server;
      const hasLimit = maxMemory > 0 || container.memoryLimit > 0;
      if (hasLimit || usedMemory === undefined) return [];
      return usedMemory < counters.machineMemory * LARGE_MEMORY_SHARE || counters.machineMemory === 0
        ? []
        : [{ node, usedMemory, machine: counters.machineMemory }];
    });
    if (unlimited.length === 0) return [];
    const largeNodes = unlimited.map(({ node }) => node);
    return {
      about: 'memory',
      what: text('Large nodes have no memory limit and share a host: {0}', joinNames(largeNodes)),
      why: text(
        'If one grows too large, the host runs out of memory, and its kernel kills one of the processes.',
      ),
      nodes: idsOf(largeNodes),
      evidence: unlimited.map(({ node, usedMemory, machine }) =>
        observationLine(
          node,
          `maxmemory 0, used_memory ${formatBytes(usedMemory)} of ${formatBytes(machine)}`,
        ),
      ),
      remedy: text('Set maxmemory and an eviction policy.'),
    };
  },
});

export const writableReplica = defineRule({
  id: 'writable-replica',
  uses: ['container'],
  summary: 'A replica accepts writes',
  severities: ['warning'],
  repairs: ['makeReadOnly'],
  find: (snapshot) =>
    splitByChoice(
      replicasIn(snapshot).flatMap(({ node, replication }) => (replication.readOnly ? [] : node)),
      (node) => isConfiguredAtStart(node, snapshot, 'replica-read-only', 'no'),
      (group) =>
        combineMatches(group, (nodes) => ({
          what:
            nodes.length === 1
              ? text('{0} is a replica but accepts writes', joinNames(nodes))
              : text('{0} are replicas but accept writes', joinFirstNames(nodes)),
          why: text(
            'Data written to a replica exists on no other node and is lost at the next full synchronization.',
          ),
          nodes: idsOf(nodes),
          evidence: quoteFirstFew(nodes, (node) => evidenceLine(node, 'slave_read_only:0')),
          remedy: { kind: 'makeReadOnly', nodes: idsOf(nodes) },
        })),
    ),
});
