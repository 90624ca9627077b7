import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { keyCountOf } from '../../../../src/core/model/topology';
import { findStepShortcomings } from '../../../../src/learn/goals/progress';
import { Student } from './student';

async function make(me: Student, ...moves: string[]): Promise<void> {
  for (const move of moves) await me.make(move);
}

async function isAskedToWrite(me: Student): Promise<void> {
  const said = async (): Promise<string[]> =>
    findStepShortcomings('write', await me.look()).map(({ message: what }) => render(what));
  await expect.poll(said, { timeout: 40_000 }).toEqual([expect.stringContaining('its keys may be copies')]);
}

test('a copied key ticks no step, and each command of a muddled attempt stands under the step that it served', async () => {
  const me = await Student.begin('replication');
  await make(me, '0 replicaof #0', '1 replicaof #0', '0 replicaof no one', '2 set mine 1');
  await me.reach(1);
  await me.make('0 replicaof #2');
  await me.see('the copy', ({ nodes }) => nodes.map(keyCountOf)[0] === 1);
  await make(me, '0 replicaof no one', '2 replicaof #0');
  await me.reach(2);
  await isAskedToWrite(me);
  await me.make('0 set course redis');
  await me.reach(3);
  expect(await me.solution()).toEqual([
    ['1 replicaof #0', '0 replicaof no one'],
    ['0 replicaof #2', '0 replicaof no one', '2 replicaof #0'],
    ['0 set course redis'],
  ]);
});

test('a new window knows which keys were copied, when the server no longer shows it', async () => {
  const me = await Student.begin('replication');
  await make(me, '2 set mine 1', '0 replicaof #2');
  await me.see('the copy', ({ nodes }) => nodes.map(keyCountOf)[0] === 1);
  // A master forgets its former history with its backlog.
  await make(me, '0 replicaof no one', '0 config set repl-backlog-ttl 1');
  await me.see(
    'no history',
    ({ nodes: [first] }) => first?.pollResult.kind === 'data' && !first.pollResult.replication.formerHistory,
  );
  await make(me, '1 replicaof #0');
  await me.reload();
  await me.make('2 replicaof #0');
  await me.reach(2);
  await isAskedToWrite(me);
  // The other way round: a key that was written does not become a copy.
  await make(me, '2 replicaof no one', '0 set course redis');
  await me.reload();
  await me.make('2 replicaof #0');
  await me.reach(3);
});
