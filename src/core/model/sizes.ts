import type { IntendedRole, TopologySnapshot } from './snapshot';
import type { Spec } from './spec';
import { type Text, text } from './text';
import { topologyStructure } from './topology';

/** The smallest majority. Every failover needs that many sentinels or masters, and it is the recommended quorum. */
export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;

function describeSentinelsNeeded(sentinels: number, needed: number): Text {
  if (sentinels === 1) return text('A failover needs the only sentinel to be running');
  if (needed >= sentinels) return text('With {0} sentinels, a failover needs every one of them', sentinels);
  return text(
    'With {0} sentinels, a failover needs {1} of them, so you can lose up to {2}',
    sentinels,
    needed,
    sentinels - needed,
  );
}

/** Remarks on a number of sentinels and their quorum. */
export function quorumRemarks(sentinels: number, quorum: number): Text[] {
  const majority = majorityOf(sentinels);
  const remarks = [describeSentinelsNeeded(sentinels, Math.max(majority, quorum))];
  if (quorum < majority)
    remarks.push(
      text(
        'With quorum {0}, a minority of the sentinels can declare the master down; quorum {1} is recommended',
        quorum,
        majority,
      ),
    );
  return [...remarks, ...sentinelCountWarnings(sentinels)];
}

export function sentinelCountWarnings(sentinels: number): Text[] {
  if (sentinels < 3)
    return [text('With fewer than 3 sentinels, no automatic failover is possible once one of them fails.')];
  if (sentinels % 2 === 0)
    return [text('Use an odd number of sentinels: for example, 4 tolerate no more failures than 3.')];
  return [];
}

/** How many nodes of each role a topology has. */
export interface RoleCounts {
  readonly masters: number;
  readonly replicas: number;
  readonly sentinels: number;
}

/**
 * The current sizes of a topology. Each shard counts as one master whatever its nodes were created for, because roles
 * change. The roles they were created for count only while no node responds.
 */
export function countRoles(snapshot: TopologySnapshot): RoleCounts {
  const { shards, sentinels } = topologyStructure(snapshot);
  const dataNodes = snapshot.nodes.length - sentinels.length;
  const hasReplies = snapshot.nodes.some((n) => n.pollResult.kind === 'data');
  const intendedMasters = snapshot.nodes.filter((n) => n.intendedRole === 'master').length;
  const masters = Math.min(dataNodes, hasReplies ? shards.length : Math.max(1, intendedMasters));
  return { masters, replicas: dataNodes - masters, sentinels: sentinels.length };
}

/**
 * A spec with its sizes updated. Container labels keep the spec from the time of creation, but nodes may have been
 * added or removed since. If the shards of a cluster differ in size, `replicasPerMaster` is the average, rounded down.
 * @param roles what each member was created for
 */
export function withCurrentNodeCounts(spec: Spec, roles: readonly IntendedRole[]): Spec {
  const count = (role: IntendedRole) => roles.filter((r) => r === role).length;
  const dataNodes = count('master') + count('replica');
  switch (spec.shape) {
    case 'replication':
      return { ...spec, replicas: Math.max(0, dataNodes - 1) };
    case 'sentinel': {
      const sentinels = count('sentinel');
      const quorum = Math.max(1, Math.min(spec.quorum, sentinels));
      return { ...spec, replicas: Math.max(0, dataNodes - 1), sentinels, quorum };
    }
    case 'cluster': {
      const masters = Math.max(1, count('master'));
      const replicasPerMaster = Math.max(0, Math.floor((dataNodes - masters) / masters));
      return { ...spec, masters, replicasPerMaster };
    }
  }
}

/**
 * A larger value would not be exact in JavaScript when converted to bytes, and would finally overflow in the server.
 */
export const MAX_MEGABYTES = 2 ** 33 - 1;

export const isMajority = (votes: number, voters: number): boolean => votes >= majorityOf(voters);

/** The choice that has a majority of the votes, if any. */
export const majorityChoice = <T>(votes: readonly T[]): T | undefined =>
  votes.find((choice) => isMajority(votes.filter((vote) => vote === choice).length, votes.length));
