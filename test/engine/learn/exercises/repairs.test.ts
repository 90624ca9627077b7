import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { answerQuestion } from '../../../../src/learn/exercises/runner/runner';
import { learnerOf } from './learner';

test('the replica login exercise accepts a change of the master’s password, but only if all keys remain', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['replica-login']);
  expect(await me.type('replica2', 'GET order:1')).toBe('(nil)');
  await me.reads('does not have both replicas');
  await me.type('master', 'DEL order:2');
  await me.type('master', 'ACL SETUSER default >last-years');
  await me.reads('keys are missing');
  await me.type('master', 'SET order:2 paid');
  await me.reads('1 done');
  expect(requireTopologyExists(me.topology().exercise).notes?.some(({ kind }) => kind === 'help')).toBe(
    false,
  );
});

test('the failover exercise is solved by fixing all sentinels, not by fixing one or starting the master', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['no-failover']);
  await me.reads('There is no working master');
  await me.start('master');
  await me.reads('not every sentinel could replace it');
  await me.type('sentinel1', 'SENTINEL SET mymaster quorum 3');
  await me.reads('not every sentinel could replace it');
  await me.type('sentinels', 'SENTINEL SET mymaster quorum 3');
  await me.reads('1 done');
});

test('replicas that may not be promoted: starting the master is no cure, but one candidate is enough', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['no-promotion']);
  await me.reads('There is no working master');
  await me.start('master');
  await me.reads('next crash would end in the same way');
  await me.type('replica2', 'CONFIG SET replica-priority 5');
  await me.reads('1 done');
});

test('a half-moved slot: closing it strands a key, and moving it back is a cure', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['half-moved-slot']);
  expect(await me.type('master3', 'MGET {a}1 {a}2')).toContain('TRYAGAIN');
  await me.reads('neither finished nor undone');
  await me.type('data-nodes', 'CLUSTER SETSLOT 15495 STABLE');
  await me.reads('does not own its slot');
  await me.type('master1', 'CLUSTER SETSLOT 15495 IMPORTING <master3.id>');
  expect(await me.type('master1', 'MIGRATE <master3.host> <master3.port> {a}1 0 5000')).toBe('OK');
  await me.type('master1', 'CLUSTER SETSLOT 15495 STABLE');
  await me.reads('1 done');
});

test('slots without an owner: ignoring them is no cure, but any master may take them', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['slot-not-served']);
  expect(await me.type('master1', 'GET user:23')).toContain('CLUSTERDOWN Hash slot not served');
  await me.type('data-nodes', 'CONFIG SET cluster-require-full-coverage no');
  await me.reads('still refused');
  await me.type('master2', 'CLUSTER ADDSLOTSRANGE 1037 1360');
  await me.reads('1 done');
});

test('slots without an owner: redis-cli --cluster fix is a cure, as in the course', {
  tags: ['release'],
}, async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['slot-not-served']);
  await me.type('master1', 'redis-cli --cluster fix <master1.host>:<master1.port> --cluster-yes');
  await me.reads('1 done');
});

test('the keys of a preparation are not reported as lost, and the console says where a setting applies', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['no-failover']);
  const losses: unknown[] = [];
  me.app.monitor.store.onDataLoss(({ loss }) => losses.push(loss));
  expect(await me.says(3, 'CONFIG SET min-replicas-to-write 1')).toContain('is a sentinel');
  await me.type('sentinels', 'SENTINEL SET mymaster quorum 2');
  await me.reads('1 done');
  await answerQuestion(me.app, me.id, 1, 1);
  await me.reads('2 done');
  expect(losses).toEqual([]);
  expect(await me.says(3, 'SENTINEL SET mymaster quorum 3')).toContain('changed only sentinel-1');
});
