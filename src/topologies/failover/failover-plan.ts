import type { ReadinessCheck } from '../../core/model/checks';
import type { PlannedOverwrite } from '../../core/model/copies/compare-replies';
import type { NodeRef } from '../../core/model/node-ref';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { groupBy } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { CONFIG_REWRITE_COMMAND, KILL_NORMAL_CLIENTS_COMMAND, type RedisCommand } from '../nodes/commands';
import {
  CLIENT_UNPAUSE_COMMAND,
  WRITE_PAUSE_DURATION_MS,
  type WritePauseMethod,
  writePauseCommands,
} from '../nodes/pause-commands';

/**
 * How a master hands over.
 *
 * - `switch`: we pause writes and change the roles ourselves.
 * - `announce`: the same, and the sentinels learn of it through a majority vote and a hello message.
 * - `monitor`: the same with a single sentinel, which is told to monitor the new master.
 * - `clusterFailover`: CLUSTER FAILOVER, which holds writes itself and loses nothing.
 *
 * SENTINEL FAILOVER is not used: it leaves clients writing to the old master for up to 11 s, and those writes are lost
 * (measured: thousands).
 */
type FailoverMethod = 'switch' | 'announce' | 'monitor' | 'clusterFailover';

/** How a replica becomes master when its master is gone. */
export type PromoteMethod = 'promote' | 'force' | 'takeover';

export interface NodeCommandStep {
  readonly what: Text;
  readonly node: string;
  readonly commands: readonly string[];
}

export const createNodeCommandStep = (
  { name }: { readonly name: string },
  what: Text,
  ...commands: (string | RedisCommand)[]
): NodeCommandStep => ({
  what,
  node: name,
  commands: commands.map((command) => (typeof command === 'string' ? command : command.join(' '))),
});

export const setQuorumStep = (sentinel: NodeSnapshot, masterName: string, quorum: number): NodeCommandStep =>
  createNodeCommandStep(
    sentinel,
    text('{0} sets its quorum to {1}', sentinel.name, quorum),
    `SENTINEL SET ${masterName} quorum ${quorum}`,
  );

/** Renders a plan's steps for confirmation. Nodes that are sent the same commands share a line. */
export function describeNodeCommandSteps(steps: readonly NodeCommandStep[]): Text[] {
  const distinctSteps = steps.filter((step, i) => steps.findIndex((other) => deepEqual(other, step)) === i);
  const stepGroups = groupBy(distinctSteps, ({ what, commands }) => [what.key, ...commands].join('\n'));
  return stepGroups.map(([{ what, commands }, ...others]) => {
    const otherNodeNames = others.map((step) => step.node).join(', ');
    const description = otherNodeNames === '' ? what : text('{0} (same for {1})', what, otherNodeNames);
    return commands.length === 0 ? description : text('{0}: {1}', description, commands.join('; '));
  });
}

/** The plan for a master that responds and can hand over. */
export interface RoleSwitchPlan {
  readonly kind: 'failover';
  readonly method: FailoverMethod;
  readonly pauseMethod: WritePauseMethod;
  readonly master: NodeRef;
  readonly to: NodeRef;
  /** The master's other responding replicas. */
  readonly otherReplicas: readonly NodeRef[];
  readonly sentinels: readonly NodeRef[];
  /** Nodes of the shard, and sentinels, that do not respond. They are left out. */
  readonly unresponsiveNodes: readonly NodeRef[];
  readonly steps: readonly NodeCommandStep[];
  /** The side effects of the failover, one sentence each. */
  readonly consequences: readonly Text[];
}

/** One way to make a replica master without its old master. */
export interface PromotionPlan {
  readonly method: PromoteMethod;
  readonly to: NodeRef;
  readonly otherReplicas: readonly NodeRef[];
  readonly sentinels: readonly NodeRef[];
  readonly unresponsiveNodes: readonly NodeRef[];
  /**
   * The old master, if its container is running. It is stopped first, because it could come back as a second master.
   */
  readonly masterToKill: NodeRef | undefined;
  /** Bytes that this replica lacks compared with the most advanced responding replica of the same history. */
  readonly behindBytes: number;
  /** The other replicas that may have writes that this one lacks. */
  readonly overwrites: readonly PlannedOverwrite[];
  readonly steps: readonly NodeCommandStep[];
  /** What is given up, one sentence each. */
  readonly losses: readonly Text[];
}

/** A regular failover is not possible. `promotions` are the alternatives, least costly first. */
interface ImpossibleFailover {
  readonly kind: 'cannot';
  readonly why: Text;
  readonly promotions: readonly PromotionPlan[];
}

export type FailoverPlan = RoleSwitchPlan | ImpossibleFailover;

/** A replica that could become master. */
export interface FailoverCandidate {
  readonly node: NodeSnapshot;
  /** Bytes behind its master as the master sees it (acknowledged once a second); undefined if unknown. */
  readonly lagBytes: number | undefined;
  /** Why the replica cannot take over; undefined if it can. */
  readonly unfitReason: Text | undefined;
}

export const toNodeRef = (node: NodeSnapshot): NodeRef => ({
  id: node.id,
  name: node.name,
  // A container in its host's network has no address of its own, so use the one other nodes use.
  ip: hostOf(node) ?? (node.container && node.otherAddresses?.[0]?.replace(/:\d+$/, '')) ?? '',
  port: node.port,
});

/** Finds the node in a newer snapshot; undefined if it is gone. */
export const findNodeByRef = (snapshot: TopologySnapshot, ref: NodeRef): NodeSnapshot | undefined =>
  snapshot.nodes.find((n) => n.id === ref.id);

export const PROMOTE_COMMAND: RedisCommand = ['REPLICAOF', 'NO', 'ONE'];

/** Nothing can listen on port 0, so a replica of this address keeps its data. */
export const REPLICAOF_PORT_ZERO_COMMAND: RedisCommand = ['REPLICAOF', '127.0.0.1', '0'];

export const replicaOfCommand = (master: NodeRef): RedisCommand => [
  'REPLICAOF',
  master.ip,
  String(master.port),
];

/**
 * Asks a sentinel for its vote the way sentinels ask each other (sentinel.c, sentinelAskMasterStateToOtherSentinels).
 */
export const sentinelVoteRequestCommand = (
  runId: string,
  master: Pick<NodeRef, 'ip' | 'port'>,
  epoch: number,
): RedisCommand => [
  'SENTINEL',
  'IS-MASTER-DOWN-BY-ADDR',
  master.ip,
  String(master.port),
  String(epoch),
  runId,
];

/** A sentinel as its peers know it. */
export interface SentinelHelloSender {
  readonly ip: string;
  readonly port: number;
  readonly runId: string;
}

/** The hello message with which a sentinel tells another about a new master (sentinel.c, sentinelSendHello). */
export const sentinelHelloCommand = (
  sender: SentinelHelloSender,
  masterName: string,
  master: NodeRef,
  epoch: number,
): RedisCommand => [
  'PUBLISH',
  '__sentinel__:hello',
  [sender.ip, sender.port, sender.runId, epoch, masterName, master.ip, master.port, epoch].join(','),
];

/** How a role is saved, for display. In the user's own files, only that line is changed. */
export const displayedSaveRoleCommand = ({ origin }: TopologySnapshot): RedisCommand =>
  origin === 'discovered' ? ['sed', '-i', "'/^replicaof/…'"] : CONFIG_REWRITE_COMMAND;

/** The commands of a failover, in the order in which they are sent. */
export function planRoleSwitchSteps(
  {
    method,
    master,
    to,
    otherReplicas,
    sentinels,
    pauseMethod,
  }: Omit<RoleSwitchPlan, 'kind' | 'steps' | 'consequences'>,
  masterName: string,
  saveCommand: RedisCommand,
): NodeCommandStep[] {
  if (method === 'clusterFailover') {
    const what = text(
      '{0} asks {1} to pause writes, catches up, and is elected master',
      to.name,
      master.name,
    );
    return [createNodeCommandStep(to, what, 'CLUSTER FAILOVER')];
  }
  const pauseDescription =
    pauseMethod === 'pause'
      ? text(
          '{0} pauses writes; if the failover is interrupted, writes resume after {1} ms',
          master.name,
          WRITE_PAUSE_DURATION_MS,
        )
      : text('{0} pauses writes', master.name);
  // Values known only during the failover are shown as placeholder words.
  const sender = { ip: 'IP', port: 0, runId: 'ID' };
  const withEpochPlaceholder = (command: readonly string[]) => command.join(' ').replaceAll('NaN', 'EPOCH');
  const voteCommand = withEpochPlaceholder(sentinelVoteRequestCommand('ID', master, Number.NaN));
  const voters = method === 'announce' ? sentinels : [];
  const notifySentinelCommands =
    method === 'announce'
      ? [
          withEpochPlaceholder(sentinelHelloCommand(sender, masterName, to, Number.NaN)).replace(
            'IP,0,ID',
            'IP,PORT,ID',
          ),
        ]
      : [`SENTINEL REMOVE ${masterName}`, `SENTINEL MONITOR ${masterName} ${to.ip} ${to.port} 1`];
  const followStep = (node: NodeRef): NodeCommandStep =>
    createNodeCommandStep(node, text('{0} follows {1}', node.name, to.name), replicaOfCommand(to));
  const unpauseCommands = pauseMethod === 'pause' ? [CLIENT_UNPAUSE_COMMAND] : [];
  const describeSave = (node: NodeRef): Text =>
    saveCommand === CONFIG_REWRITE_COMMAND
      ? text('{0} saves its configuration', node.name)
      : text('The new role of {0} is written to its configuration file, if possible', node.name);
  return [
    createNodeCommandStep(master, pauseDescription, ...writePauseCommands(pauseMethod)),
    createNodeCommandStep(to, text('Wait until {0} has caught up', to.name), 'INFO replication'),
    ...voters.map((s) =>
      createNodeCommandStep(s, text('{0} votes in a new election round (epoch)', s.name), voteCommand),
    ),
    followStep(master),
    createNodeCommandStep(to, text('{0} becomes master', to.name), PROMOTE_COMMAND),
    ...sentinels.map((s) =>
      createNodeCommandStep(s, text('{0} is informed of the new master', s.name), ...notifySentinelCommands),
    ),
    createNodeCommandStep(
      master,
      text('Disconnect the clients of {0}', master.name),
      KILL_NORMAL_CLIENTS_COMMAND,
      ...unpauseCommands,
    ),
    ...otherReplicas.map(followStep),
    ...[to, master, ...otherReplicas].map((node) =>
      createNodeCommandStep(node, describeSave(node), saveCommand),
    ),
  ];
}

/** How a handover went, as measured. */
export interface FailoverOutcome {
  readonly from: string;
  readonly to: string;
  /** How long the old master held writes, as measured from here, ms; 0 if it was already gone. */
  readonly writesPausedMs: number;
  /** Bytes of acknowledged writes that the new master lacks; undefined if that cannot be determined. */
  readonly lostBytes: number | undefined;
  /** Keys that the new master has evicted since. */
  readonly evictedKeys?: number;
  /** What else the user should know, in whole sentences. */
  readonly remarks?: readonly Text[];
  /** The old master if it is stopped and could not be reconfigured. It would come back as a second master. */
  readonly unreconfiguredOldMaster?: string | undefined;
  /** The final checks that all nodes agree, with evidence. */
  readonly checks: readonly ReadinessCheck[];
}
