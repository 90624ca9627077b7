import { setTimeout as sleep } from 'node:timers/promises';
import type { Ended, Status } from './command-line';
import type { ActionKind } from './plan-state';
import { NotPossible, nearDamage, oneOf, type Scene } from './scene';

/** One action of the user. */
export interface Turn extends Scene {
  readonly random: () => number;
  /** Runs a command that counts in the summary. */
  readonly run: (...words: string[]) => Promise<Ended<unknown>>;
}

/** What a user does on the command line. None of it accepts a loss. @throws NotPossible */
export const ACTIONS: Readonly<Record<ActionKind, (turn: Turn) => Promise<unknown>>> = {
  reshard: (turn) =>
    turn.run('reshard', '--to', master(turn), '--slots', String(Math.ceil(turn.random() * 3000))),

  drain: (turn) => turn.run('reshard', '--drain', master(turn)),

  /** Slots that are spread evenly would leave it nothing to do. */
  async rebalance(turn) {
    if (turn.random() < 0.5) await turn.run('add', 'shard', '--replicas', '1');
    else await ACTIONS.reshard(turn);
    await turn.run('rebalance');
  },

  stop: (turn) => turn.run('stop', node(turn)),

  stopAndStart: (turn) => stopAndStart(turn, nodeOrAll(turn)),

  /** One after another, as for the maintenance of their machines. */
  async stopAndStartMasters(turn) {
    for (const { name } of turn.servers.masters) await stopAndStart(turn, [name]);
  },

  restart: (turn) => turn.run('restart', ...nodeOrAll(turn)),

  failover: (turn) => turn.run('failover', nearDamage(turn, turn.servers.data, turn.random, 'node').name),

  add(turn) {
    if (turn.spec.shape === 'cluster' && turn.random() < 0.5)
      return turn.run('add', 'shard', '--replicas', oneOf(['0', '1'], turn.random, 'number'));
    return turn.run('add', 'replica', '--of', master(turn));
  },

  async remove(turn) {
    const name = node(turn);
    const { result } = await turn.lab.ask<{ ways: { strategy: string }[] }>(['remove-node', name]);
    const way = result ? ['--strategy', oneOf(result.ways, turn.random, 'way').strategy] : [];
    await turn.run('remove-node', name, '--yes', ...way);
  },

  apply({ spec, random, run }) {
    const withLine = (line: string) => `extraConfig=${JSON.stringify([...spec.extraConfig, line])}`;
    const persistences = ['aof', 'rdb', 'none'].filter((one) => one !== spec.persistence);
    const changes = [
      ['--set', `persistence=${oneOf(persistences, random, 'persistence')}`],
      // These two need a rolling restart.
      ['--set', withLine('tcp-backlog 128')],
      ['--set', withLine('io-threads 2')],
      ['--set', 'maxmemoryMb=32'],
      ['--replicas', oneOf(['1', '2'], random, 'number')],
      ...(spec.shape === 'cluster' ? [['--masters', oneOf(['2', '4'], random, 'number')]] : []),
    ];
    return run('apply', ...oneOf(changes, random, 'change'));
  },

  async repair(turn) {
    const words = await repairCommand(turn, (await turn.lab.status()).findings);
    if (!words) throw new NotPossible('there is nothing to repair');
    await turn.run(...words);
  },
};

/** The repair of one of the problems that have one, by any of its strategies; undefined if there is none. */
export async function repairCommand(
  { lab, random }: Pick<Turn, 'lab' | 'random'>,
  findings: Status['findings'],
): Promise<string[] | undefined> {
  const repairable = findings.filter(({ severity, repairable }) => repairable && severity !== 'info');
  if (repairable.length === 0) return undefined;
  const { name } = oneOf(repairable, random, 'finding');
  // A finding's first way is always possible to plan, and its plan lists the others.
  const { result } = await lab.ask<{ strategies: unknown[] }[]>(['repair', name, '--way', '1']);
  const ways = Array.isArray(result) ? (result[0]?.strategies.length ?? 0) : 0;
  return ['repair', name, '--yes', ...(ways > 0 ? ['--way', String(1 + Math.floor(random() * ways))] : [])];
}

const master = (turn: Turn): string => nearDamage(turn, turn.servers.masters, turn.random, 'master').name;

/** A master as often as any other node. */
const node = (turn: Turn): string =>
  turn.random() < 0.5 ? master(turn) : nearDamage(turn, turn.servers.all, turn.random, 'node').name;

/** Without names, a command takes all nodes. */
const nodeOrAll = (turn: Turn): string[] => (turn.random() < 0.7 ? [node(turn)] : []);

/** Mostly for long enough that a master is replaced. */
async function stopAndStart({ run, random, plan, servers }: Turn, names: readonly string[]): Promise<void> {
  const downMs = random() < 0.2 ? 0 : 1.5 * plan.silenceMs + 1000;
  const { outcome } = await run('stop', ...names);
  if (outcome === 'asked') return;
  if (outcome === 'done') await sleep(downMs);
  await run('start', ...names);
  // A user waits a little for a node to be back, but not for the damage to go away.
  await servers.look();
  for (const end = Date.now() + 2500; !servers.areSettled && Date.now() < end;) await sleep(100);
}
