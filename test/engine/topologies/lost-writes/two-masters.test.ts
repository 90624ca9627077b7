import { expect, test } from 'vitest';
import { DEFAULT_IMAGE } from '../../../../src/core/model/images/official-images';
import { requireContainer } from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { bystander, json, unwatched } from './split';

const lab = bystander();

test('the writes of an old master are listed, and status names their loss', { tags: ['core'] }, async () => {
  const { name, master, replicas, client, demotion } = await unwatched(lab, 'replication', DEFAULT_IMAGE, {
    replicas: 1,
  });
  const [heir = master] = replicas;
  await lab.run(heir, 'REPLICAOF', 'NO', 'ONE');
  await client.set('order:1', 'paid');
  await client.incr('visits');
  expect((await json('lost-writes', name)).atStake[0].writes).toEqual([
    { command: 'SET', keys: ['order:1'], database: 0 },
    { command: 'INCR', keys: ['visits'], database: 0 },
  ]);
  await lab.run(master, 'REPLICAOF', requireContainer(heir).ip ?? '', String(heir.port));
  await demotion();
  expect(await succeed('status', name)).toContain(`${master.name} discarded writes that it had acknowledged`);
});
