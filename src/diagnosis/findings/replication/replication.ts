import { formatBytes } from '../../../core/model/format';
import { namesOf, someNames } from '../../../core/model/node-names';
import { isWritten } from '../../../core/model/rules/owners-choice';
import { withRecreation } from '../../../core/model/rules/restart-advice';
import { evidenceLine, idsOf, linkFields, observation } from '../../../core/model/rules/rule';
import type { NodeSnapshot, ServerFacts } from '../../../core/model/snapshot';
import { processOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { masterOf, observedRole } from '../../../core/model/topology';
import { offsetRate } from '../../../core/monitor/history/replication-history';
import { LINK_INPUTS } from '../../links/ends';
import { defineRule, type Found, foundOnce, onEach, quoteSome, splitByChoice } from '../define-rule';
import { mastersIn, type ReplicaNode, replicasIn } from '../roles';
import { brokenLinks, onlyMaster } from './replication-links';

export const chainedReplica = defineRule({
  id: 'chained-replica',
  uses: LINK_INPUTS,
  summary: 'A replica replicates another replica',
  severities: ['info'],
  repairs: ['repoint'],
  afterMs: 10_000,
  find: (snapshot) => {
    const broken = new Set(brokenLinks(snapshot).map((b) => b.node));
    const only = onlyMaster(snapshot);
    const chained = replicasIn(snapshot).flatMap(({ node, facts }) => {
      const above = masterOf(node, snapshot);
      return above && observedRole(above) === 'replica' && !broken.has(node) ? { node, facts, above } : [];
    });
    // Sentinels change roles without asking the owner, and lose sight of such a replica.
    const isChosen = ({ node, facts }: ReplicaNode): boolean =>
      snapshot.shape === 'replication' &&
      isWritten(node, snapshot, 'replicaof', `${facts.masterHost} ${facts.masterPort}`);
    return splitByChoice(chained, isChosen, (some) =>
      foundOnce(some, (all) => {
        const nodes = all.map(({ node }) => node);
        return {
          what:
            all.length === 1
              ? text('{0} replicates {1}, which is itself a replica', namesOf(nodes), all[0].above.name)
              : text('{0} replicate other replicas', someNames(nodes)),
          why: text(
            'A replica of a replica lags further behind, stops receiving updates when the replica in between fails, and is unknown to the sentinels.',
          ),
          nodes: idsOf(nodes),
          evidence: all
            .slice(0, 3)
            .flatMap(({ node, facts, above }) => [
              evidenceLine(node, linkFields(facts)),
              evidenceLine(above, 'role:slave'),
            ]),
          remedy: only
            ? { kind: 'repoint', replicas: idsOf(nodes), master: only.id }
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
    return [...byName].flatMap(([image, same]) => {
      const ids = new Set(same.map((n) => n.evidence?.container?.imageId));
      if (image === undefined || ids.size < 2) return [];
      return {
        about: image,
        what: text('Containers with the image name {0} were created from different images', image),
        why: text('The image name now refers to a different image, so the nodes run different versions.'),
        nodes: same.map((n) => n.id),
        evidence: same.map((n) =>
          observation(n, `image ${n.evidence?.container?.imageId.slice(0, 19) ?? '?'}`),
        ),
        remedy: withRecreation(
          text('Use a tag with a specific version, and recreate the older containers.'),
          same,
        ),
      };
    });
  },
});

/** A master without persistence that the engine restarts automatically: it comes back empty. */
export const forgetfulMaster = defineRule({
  id: 'no-persistence',
  needs: ['process', 'config'],
  uses: ['container'],
  summary: 'A master does not persist its data but restarts automatically',
  severities: ['error'],
  repairs: ['enablePersistence'],
  find: onEach(mastersIn, ({ node, facts }) => {
    const config = node.evidence?.config;
    const process = processOf(node);
    if (!config || config.persistent || !process || process.restartPolicy === 'no') return undefined;
    // A master that starts with `appendonly yes` loads its old append-only file, so it comes back outdated, not empty.
    if (facts.replicas.length === 0 || node.evidence?.persistenceAtStart === 'aof') return undefined;
    return {
      what: text('{0} does not persist its data and restarts automatically', node.name),
      why: text(
        'The master restarts within a second without any data. Its replicas then replicate the empty dataset, so all data is lost.',
      ),
      evidence: [
        evidenceLine(node, 'save "", appendonly no'),
        observation(node, `restart policy: ${process.restartPolicy}`),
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
  find: onEach(mastersIn, ({ node }) => {
    const atStart = node.evidence?.persistenceAtStart;
    const isOn = node.answer.kind === 'data' && node.answer.server.appendOnlyFile;
    if (atStart === undefined || isOn === (atStart === 'aof')) return undefined;
    return {
      severity: isOn ? 'warning' : 'error',
      what: text('{0} will load outdated data when it restarts', node.name),
      why: isOn
        ? text(
            'Its append-only file is on now, but not in its command or configuration file, so the node will not load that file after a restart.',
          )
        : text(
            'Its append-only file is off now, but on in its command or configuration file, so the node will load the old file after a restart, and its replicas will replicate the old data.',
          ),
      evidence: [
        evidenceLine(node, `aof_enabled:${isOn ? 1 : 0}`),
        observation(node, `starts with appendonly ${isOn ? 'no' : 'yes'}`),
      ],
      remedy: isOn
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
    const told = nodes.flatMap((node) =>
      node.answer.kind === 'data' ? [{ node, version: versionOf(node.answer.server) }] : [],
    );
    const versions = [...new Set(told.map((v) => v.version))].sort();
    if (versions.length < 2) return [];
    return {
      about: versions.join(' '),
      what: text('Nodes run different versions: {0}', versions.join(', ')),
      why: text('A replica that is older than its master may not understand the replication stream.'),
      nodes: told.map((v) => v.node.id),
      evidence: told.map(({ node, version }) => observation(node, version)),
      remedy: text('Upgrade all nodes to the same version, replicas first.'),
    };
  },
});

const versionOf = ({ product, version }: ServerFacts): string => `${product} ${version}`;

/** Seconds a link should be able to be down without causing a full sync. */
const SHOULD_LAST = 10;

/** Minimum time between two samples, so that a short burst is not taken for the write rate. ms */
const MIN_MS = 10_000;

const MB = 1024 * 1024;

/** A backlog that fills within seconds at the write rate of the last minute. */
export const smallBacklog = defineRule({
  id: 'small-backlog',
  uses: ['container'],
  summary: 'The replication backlog holds only a few seconds of writes',
  severities: ['info'],
  repairs: ['enlargeBacklog'],
  afterMs: MIN_MS,
  find: onEach(mastersIn, ({ node, facts }, snapshot) => {
    const rate = rateOf(node);
    if (facts.replicas.length === 0 || facts.backlogSize <= 0 || !(rate * SHOULD_LAST > facts.backlogSize))
      return undefined;
    const seconds = Math.max(1, Math.floor(facts.backlogSize / rate));
    return {
      what: text(
        'The backlog of {0} ({1}) holds {2} s of writes',
        node.name,
        formatBytes(facts.backlogSize),
        seconds,
      ),
      why: text(
        'The backlog keeps recent writes for replicas that lose their connection. A replica that is disconnected for longer than the backlog covers needs a full synchronization.',
      ),
      evidence: [
        evidenceLine(node, `repl_backlog_size:${facts.backlogSize}`),
        observation(node, `${Math.round(rate)} bytes of writes a second`),
      ],
      remedy: largerBacklog(node, rate),
      isChoice: isWritten(node, snapshot, 'repl-backlog-size'),
    };
  }),
});

/**
 * The backlog is part of the memory that a server may use: a large one evicts keys, or stops all writes. This is how
 * much of that memory it may take.
 */
const BACKLOG_SHARE = 0.1;

/** A backlog for a minute of writes, or for less if memory is limited. @param rate bytes written per second */
function largerBacklog({ id, answer, evidence }: NodeSnapshot, rate: number): Found['remedy'] {
  const limits = [
    answer.kind === 'data' ? answer.server.maxMemory : 0,
    evidence?.container?.memoryLimit ?? 0,
  ].filter((limit) => limit > 0);
  const most = Math.floor((Math.min(...limits) * BACKLOG_SHARE) / MB);
  const bytes = Math.min(Math.ceil((rate * 60) / MB), most) * MB;
  return bytes >= rate * SHOULD_LAST
    ? { kind: 'enlargeBacklog', node: id, bytes }
    : text(
        'Give the server more memory first, because a backlog for {0} s of writes would take more than a tenth of its memory.',
        SHOULD_LAST,
      );
}

/** Bytes per second over the last minute, or since the first sample, or else right now; NaN if unknown. */
function rateOf({ evidence }: NodeSnapshot): number {
  const { counters, earlier } = evidence ?? {};
  return counters && earlier && counters.at - earlier.at >= MIN_MS
    ? offsetRate(earlier, counters)
    : (counters?.currentRate ?? Number.NaN);
}

export const tooFewGoodReplicas = defineRule({
  id: 'too-few-good-replicas',
  needs: ['config'],
  summary: 'A master rejects writes because too few replicas are up to date',
  severities: ['error'],
  afterMs: 5000,
  find: onEach(mastersIn, ({ node, facts }) => {
    const { minReplicasToWrite = 0, minReplicasMaxLag = 0 } = node.evidence?.config ?? {};
    if (minReplicasToWrite === 0 || minReplicasMaxLag === 0) return undefined;
    const good = facts.replicas.filter(
      (r) => r.state === 'online' && r.lagSeconds <= minReplicasMaxLag,
    ).length;
    if (good >= minReplicasToWrite) return undefined;
    return {
      what: text(
        '{0} rejects writes: {1} replicas are up to date, but {2} are required',
        node.name,
        good,
        minReplicasToWrite,
      ),
      why: text('With min-replicas-to-write, a master rejects writes rather than risk losing them.'),
      evidence: [
        evidenceLine(
          node,
          `min-replicas-to-write ${minReplicasToWrite}, min-replicas-max-lag ${minReplicasMaxLag}`,
        ),
        observation(node, `replicas that are online and within the lag: ${good}`),
      ],
      remedy: text('Restore the missing replicas, or lower min-replicas-to-write.'),
    };
  }),
});

/** Nodes without a memory limit matter from this share of the machine's memory on. */
const LARGE = 0.1;

/** Nodes without a memory limit that together could exhaust the machine's memory. */
export const unlimitedMemory = defineRule({
  id: 'unlimited-memory',
  needs: ['container'],
  summary: 'Large nodes share a host without a memory limit',
  severities: ['info'],
  find: ({ nodes }) => {
    const free = nodes.flatMap((node) => {
      const { counters, container } = node.evidence ?? {};
      if (node.answer.kind !== 'data' || !counters || !container) return [];
      const { maxMemory, usedMemory } = node.answer.server;
      const limited = maxMemory > 0 || container.memoryLimit > 0;
      if (limited || usedMemory === undefined) return [];
      return usedMemory < counters.machineMemory * LARGE || counters.machineMemory === 0
        ? []
        : [{ node, usedMemory, machine: counters.machineMemory }];
    });
    if (free.length === 0) return [];
    const large = free.map(({ node }) => node);
    return {
      about: 'memory',
      what: text('Large nodes have no memory limit and share a host: {0}', namesOf(large)),
      why: text(
        'If one grows too large, the host runs out of memory, and its kernel kills one of the processes.',
      ),
      nodes: idsOf(large),
      evidence: free.map(({ node, usedMemory, machine }) =>
        observation(node, `maxmemory 0, used_memory ${formatBytes(usedMemory)} of ${formatBytes(machine)}`),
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
      replicasIn(snapshot).flatMap(({ node, facts }) => (facts.readOnly ? [] : node)),
      (node) => isWritten(node, snapshot, 'replica-read-only', 'no'),
      (some) =>
        foundOnce(some, (nodes) => ({
          what:
            nodes.length === 1
              ? text('{0} is a replica but accepts writes', namesOf(nodes))
              : text('{0} are replicas but accept writes', someNames(nodes)),
          why: text(
            'Data written to a replica exists on no other node and is lost at the next full synchronization.',
          ),
          nodes: idsOf(nodes),
          evidence: quoteSome(nodes, (node) => evidenceLine(node, 'slave_read_only:0')),
          remedy: { kind: 'makeReadOnly', nodes: idsOf(nodes) },
        })),
    ),
});
