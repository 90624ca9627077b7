import type { EngineAction } from '../../core/activity/timeline-event';
import type { Application } from '../../core/application';
import type { Capability } from '../../core/model/capabilities';
import { failAfter } from '../../core/model/failure';
import { restarting, starting, stopping } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import type { Effects, TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { Remark, Server } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { prepareEndOfPartition } from '../partition/restarted-masters';
import { runOperation } from '../run-operation';
import {
  type Confirmation,
  confirmKilled,
  confirmPaused,
  confirmStarted,
  confirmStopped,
  confirmUnpaused,
} from '../verify/node-states';
import { resumeLeftSentinels } from './left-behind';
import {
  killNodes,
  pauseNodes,
  restartNodes,
  type StopOptions,
  startNodes,
  stopNodes,
  toRebuild,
  unpauseNodes,
} from './lifecycle';

export interface ChosenNode extends Server {
  /** Its container runs, but its server has not answered, so a start only waits for it. */
  readonly isOnlyAwaited?: boolean;
}

/** An action on the containers of nodes, and how the timeline describes it. */
interface NodeAction {
  /** The capability that every chosen node must have. */
  readonly able: Capability;
  readonly run: (
    monitor: EngineMonitor,
    nodeIds: string[],
    operation: OperationContext,
    options: StopOptions,
  ) => Promise<readonly Remark[]>;
  readonly confirm: Confirmation;
  readonly doing: (who: Text) => Text;
  readonly done: (who: Text) => Text;
  readonly effects?: (topology: TopologySnapshot, nodeIds: readonly string[]) => Effects | undefined;
  readonly gathers: readonly EngineAction[];
  /** Whether the topology is locked while the action runs. */
  readonly isExclusive: (monitor: EngineMonitor, nodeIds: readonly string[]) => boolean | 'ifNeeded';
}

export const NODE_ACTIONS = {
  /**
   * Not exclusive, so that a node killed during an operation can be started again; the exception is a start that would
   * first have to change other nodes, or to create what was removed.
   */
  start: {
    able: 'startable',
    run: (monitor, nodeIds, operation) => startNodes(monitor, nodeIds, operation),
    confirm: confirmStarted,
    doing: (who) => text('Starting {0}', who),
    done: (who) => text('Started {0}', who),
    effects: starting,
    gathers: ['start'],
    isExclusive: (monitor, nodeIds) => toRebuild(monitor, nodeIds).length > 0 || 'ifNeeded',
  },
  /** Graceful: servers may save first. */
  stop: {
    able: 'stoppable',
    run: stopNodes,
    confirm: confirmStopped,
    doing: (who) => text('Stopping {0}', who),
    done: (who) => text('Stopped {0}', who),
    effects: stopping,
    gathers: ['end'],
    isExclusive: () => true,
  },
  restart: {
    able: 'stoppable',
    run: restartNodes,
    confirm: confirmStarted,
    doing: (who) => text('Restarting {0}', who),
    done: (who) => text('Restarted {0}', who),
    effects: restarting,
    gathers: ['end', 'start'],
    isExclusive: () => true,
  },
  /**
   * Freezes nodes: connections stay open, but nothing answers. This is fault injection, so it is possible at any time.
   */
  pause: {
    able: 'pausable',
    run: pauseNodes,
    confirm: confirmPaused,
    doing: (who) => text('Pausing {0}', who),
    done: (who) => text('Paused {0}', who),
    gathers: ['pause'],
    isExclusive: () => false,
  },
  unpause: {
    able: 'unpausable',
    run: unpauseNodes,
    confirm: confirmUnpaused,
    doing: (who) => text('Unpausing {0}', who),
    done: (who) => text('Unpaused {0}', who),
    gathers: ['unpause'],
    isExclusive: () => 'ifNeeded',
  },
  /** SIGKILL without warning, like a crash. Like pausing, it needs a running container and is possible at any time. */
  kill: {
    able: 'pausable',
    run: killNodes,
    confirm: confirmKilled,
    doing: (who) => text('Killing {0}', who),
    done: (who) => text('Killed {0}', who),
    gathers: ['end'],
    isExclusive: () => false,
  },
} as const satisfies Record<string, NodeAction>;

export type NodeActionName = keyof typeof NODE_ACTIONS;

/** How an action is described while it runs and afterwards, and the names of the nodes that it changes. */
export function describeAction(
  name: NodeActionName,
  chosen: readonly ChosenNode[],
  who: (names: readonly string[]) => Text,
): { doing: Text; done: Text; changed: string[] } {
  const namesOf = (some: readonly ChosenNode[]): string[] => some.map(({ node }) => node.name);
  const changed = namesOf(chosen.filter(({ isOnlyAwaited }) => !isOnlyAwaited));
  if (changed.length === 0 && chosen.length > 0) {
    const doing = text('Waiting for {0} to respond', who(namesOf(chosen)));
    return { doing, done: text('None of these nodes had to be started'), changed };
  }
  const { doing, done }: NodeAction = NODE_ACTIONS[name];
  return { doing: doing(who(changed)), done: done(who(changed)), changed };
}

/**
 * Runs an action on nodes, which may belong to several topologies. Each topology's timeline records its own nodes.
 * @returns side effects that the user should know about
 * @throws Failure, Cancelled
 */
export async function actOnNodes(
  app: Application,
  name: NodeActionName,
  chosen: readonly ChosenNode[],
  operation: OperationContext,
  options: StopOptions = {},
): Promise<readonly Remark[]> {
  const { run, confirm, effects, gathers, isExclusive }: NodeAction = NODE_ACTIONS[name];
  const topologies = new Map(chosen.map(({ topology }) => [topology.id, topology]));
  const ids = chosen.map(({ node }) => node.id);
  const resume = async (wanted?: readonly string[]): Promise<Remark[]> => {
    const remarks: Remark[] = [];
    for (const topology of topologies.values())
      remarks.push(...(await resumeLeftSentinels(app, topology, operation, wanted)));
    return remarks;
  };
  const all = async (own: OperationContext): Promise<readonly Remark[]> => [
    ...(await run(app.monitor, ids, own, options)),
    ...(await confirm(app.monitor, ids, own)),
  ];
  let inAll = all;
  for (const topology of topologies.values()) {
    const inner = inAll;
    const here = chosen.filter((one) => one.topology.id === topology.id);
    const nodes = here.map(({ node }) => node.id);
    const { doing, done } = describeAction(name, here, (names) =>
      names.length === 1 ? text('{0}', names.join()) : text('{0} nodes', names.length),
    );
    const ended = (remarks: readonly Remark[]) => {
      const ours = remarks.filter((remark) => nodes.includes(remark.node));
      return {
        severity: ours.length > 0 ? ('warning' as const) : ('info' as const),
        what: joinTexts([done, ...ours.map(({ what }) => what)], '. ') ?? done,
      };
    };
    const shown = {
      doing,
      effects: effects?.(topology, ids),
      exclusive: isExclusive(app.monitor, nodes),
      startsNodes: gathers.includes('start'),
      entry: { nodes, gathers, ended },
    };
    inAll = (own) => runOperation(app, topology, shown, own, inner);
  }
  // Sentinels that we have left paused must not wake up before an old master is a replica, so a start goes first.
  const resumed = name === 'unpause' || name === 'restart' ? await resume(ids) : [];
  const endings = gathers.includes('start')
    ? await settleAll([...topologies.values()].map((topology) => prepareEndOfPartition(app, topology)))
    : [];
  const remarks = await app.features
    .recordAction(app.monitor, name, chosen, () => inAll(operation))
    .catch(failAfter(() => resumed.map(({ what }) => what)));
  const done = () => [describeAction(name, chosen, nameList).done, ...remarks.map(({ what }) => what)];
  const resumedAfter = gathers.includes('start') ? await resume().catch(failAfter(done)) : [];
  for (const end of endings) await end?.(operation).catch(failAfter(done));
  return [...resumed, ...remarks, ...resumedAfter];
}
