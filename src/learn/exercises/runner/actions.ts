import type { Application } from '../../../core/application';
import {
  killContainer,
  pauseContainer,
  stopContainer,
  unpauseContainer,
} from '../../../core/docker/containers/containers';
import { startServer } from '../../../core/docker/containers/start-server';
import { ownSlots } from '../../../core/model/cluster-facts';
import type { ExerciseAction, ExerciseCheck, NODE_ACTIONS } from '../../../core/model/exercise-plan';
import type { Seen } from '../../../core/model/exercise-progress';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { isPaused, isUp } from '../../../core/model/node-presence';
import type { OperationContext } from '../../../core/model/operation-context';
import { includesSlot } from '../../../core/model/slot-ranges';
import { keySlot } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, votingMasters } from '../../../core/model/topology';
import type { NodeControl } from '../../../core/monitor/roles';
import { ServerError } from '../../../core/redis/reply';
import { poll } from '../../../core/wait';
import { failWith } from '../../../topologies/nodes/node-handle';
import { settleAll } from '../../../topologies/nodes/wait';
import { cutOff, reconnect } from '../../../topologies/partition/cut';
import { planPartition } from '../../../topologies/partition/plan-partition';
import { confirmKilled, confirmStarted, confirmStopped } from '../../../topologies/verify/node-states';
import { type Checked, runChecks } from './checks';
import { Clients, compare, excerpt, expectsSomething, sendLine } from './commands';
import { nodesFor } from './plan-nodes';

/** Enough for a failover after a split vote, on a busy machine. ms */
export const WAIT_MS = 90_000;

/** WAIT and a paused write take their time. ms */
const REPLY_MS = 30_000;

export interface ActionOptions {
  /** Whether an error that the action does not expect ends the run. Otherwise it is evidence. */
  readonly isStrict: boolean;
  readonly onSeen: (seen: Seen, isError: boolean) => void;
}

type ActionWith<Field extends string> = Extract<ExerciseAction, Record<Field, unknown>>;

export class UnexpectedReply extends Failure {
  constructor(readonly how: Text) {
    super(text('A server did not reply as the exercise expects'), {
      next: text('{0} If you have changed the servers, undo that, or begin the exercise again.', how),
    });
  }
}

/** Carries out the actions of a plan, one after the other. The caller holds the topology's lock. */
export class ActionRun {
  constructor(
    private readonly app: Application,
    private readonly topologyId: string,
    private readonly operation: OperationContext,
    private readonly options: ActionOptions,
  ) {}

  /** @throws Failure, Cancelled; what has been done stays done */
  async perform(actions: readonly ExerciseAction[]): Promise<void> {
    using clients = new Clients(this.app.monitor, REPLY_MS, this.operation.signal);
    for (const action of actions) {
      throwIfCancelled(this.operation.signal);
      await this.operation.proveLock?.();
      const topology = await this.app.monitor.query(this.topologyId, { retry: true });
      if ('wait' in action) await this.#wait(action.wait);
      else if ('run' in action) await this.#run(action, topology, clients);
      else if ('traffic' in action) await this.#traffic(action, topology);
      else await this.#act(action, topology);
    }
  }

  async #wait(check: ExerciseCheck): Promise<void> {
    const { signal, step } = this.operation;
    const look = async (): Promise<Checked> => {
      const topology = await this.app.monitor.query(this.topologyId);
      const checked = await runChecks(this.app, topology, [check], signal);
      if (checked.missing) step(text('Waiting. {0}', checked.missing));
      return checked;
    };
    const { missing, seen } = await poll(look, (one) => !one.missing, {
      timeoutMs: WAIT_MS,
      everyMs: 200,
      signal,
    });
    if (missing) throw new UnexpectedReply(missing);
    for (const one of seen) this.options.onSeen(one, false);
  }

  async #run(action: ActionWith<'run'>, topology: TopologySnapshot, clients: Clients): Promise<void> {
    const { on } = action;
    const lines = [action.run].flat();
    for (const node of nodesFor(on, topology))
      for (const [i, line] of lines.entries()) {
        const answered = await sendLine({ clients, topology, on, isCheck: false }, node, line);
        const expected = i === lines.length - 1 ? action : {};
        const { seen, differs } = compare(answered, expected, topology);
        const isError = answered.reply.kind === 'error';
        this.options.onSeen(excerpt(seen), isError);
        if (differs) throw new UnexpectedReply(differs);
        if (isError && this.options.isStrict && !expectsSomething(expected))
          throw new Failure(text('{0} refused {1}', seen.node, seen.line), { why: seen.reply[0] });
      }
  }

  async #traffic(action: ActionWith<'traffic'>, topology: TopologySnapshot): Promise<void> {
    const { on, traffic, prefix = 'key:', valueBytes = 1, contains } = action;
    const keys = Array.from({ length: traffic }, (_, i) => `${prefix}${i + 1}`);
    const value = 'x'.repeat(valueBytes);
    const ownerOf = (key: string, otherwise: NodeSnapshot): NodeSnapshot =>
      ([on].flat().includes('current-master') && topology.shape === 'cluster'
        ? votingMasters(topology).find((node) => includesSlot(ownSlots(node), keySlot(key)))
        : undefined) ?? otherwise;
    const shares = nodesFor(on, topology).flatMap((node) => [
      ...Map.groupBy(keys, (key) => ownerOf(key, node)),
    ]);
    for (const [{ id, name }, own] of shares) {
      const line = `SET ${own[0]} … SET ${own.at(-1)}`;
      const connection = await this.app.monitor.connectionTo(id);
      const commands = own.map((key) => ['SET', key, value]);
      const replies = await connection
        .batch(commands, REPLY_MS)
        .catch(failWith(text('{0} did not reply to {1}', name, line)));
      const words = replies.map((reply) => (reply instanceof ServerError ? reply.message : String(reply)));
      const counts = [...Map.groupBy(words, (one) => one.split(' ')[0]).values()].map(
        (same) => `${same.length} × ${same[0]}`,
      );
      const isError = replies.some((reply) => reply instanceof ServerError);
      this.options.onSeen(excerpt({ node: name, line, reply: counts }), isError);
      const wanted = contains ?? (this.options.isStrict ? 'OK' : '');
      const other = words.find((one) => !one.includes(wanted));
      if (other)
        throw new UnexpectedReply(text('On {0}, {1} gives “{2}”, without “{3}”.', name, line, other, wanted));
    }
  }

  async #act(action: ActionWith<'do'>, topology: TopologySnapshot): Promise<void> {
    const { monitor } = this.app;
    const tell = (line: string): void => this.options.onSeen({ node: '', line, reply: [] }, false);
    if (action.do === 'heal') {
      await reconnect(monitor, topology.id, this.operation);
      return tell(`redis-topology-lab heal ${topology.name}`);
    }
    const nodes = nodesFor(action.on, topology);
    if (action.do === 'partition') {
      const ids = nodes.map(({ id }) => id);
      const isCut = topology.partition?.nodes.toSorted().join() === ids.toSorted().join();
      if (!isCut) await cutOff({ monitor, operation: this.operation }, planPartition(topology, ids));
      return tell(`redis-topology-lab partition ${topology.name} ${nodes.map(({ name }) => name).join(' ')}`);
    }
    const line = `docker ${action.do} ${nodes.map((node) => containerOf(node).name).join(' ')}`;
    this.operation.step(text('{0}', line));
    await actOnContainers(monitor, action.do, nodes, this.operation);
    tell(line);
  }
}

/**
 * Unlike the commands of the same names, these actions protect no data: the loss is the lesson. A node that is in the wanted
 * state is left alone, since the learner may have been quicker.
 * @throws Failure, Cancelled
 */
async function actOnContainers(
  monitor: NodeControl,
  action: Exclude<(typeof NODE_ACTIONS)[number], 'partition'>,
  nodes: readonly NodeSnapshot[],
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  await settleAll(
    nodes.map(async (node) => {
      const { id } = containerOf(node);
      if (action === 'kill' && isUp(node)) await killContainer(engine, id, 'SIGKILL');
      if (action === 'stop' || action === 'restart') await stopContainer(engine, id);
      if (action === 'restart' || (action === 'start' && !isUp(node))) await startServer(engine, id);
      if (action === 'pause' && !isPaused(node)) await pauseContainer(engine, id);
      if (action === 'unpause') await unpauseContainer(engine, id);
    }),
  );
  await monitor.relist();
  const confirm = {
    kill: confirmKilled,
    stop: confirmStopped,
    start: confirmStarted,
    restart: confirmStarted,
  };
  const ids = nodes.map(({ id }) => id);
  if (action !== 'pause' && action !== 'unpause') await confirm[action](monitor, ids, operation);
}
