import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { Unavailable } from '../../../lab/unavailable';
import { IMAGE } from './image';

const fixture = new ApplyFixture();

test('a misspelled setting is named, also where modules log their banners', {
  tags: ['release'],
  timeout: 240_000,
}, async () => {
  await fixture.begin('replication', IMAGE, { image: IMAGE, replicas: 0 });
  await expect(fixture.propose(only({ extraConfig: ['maxmemory-polcy allkeys-lru'] }))).rejects.toThrow(
    /would not start.*maxmemory-polcy/,
  );
});

test('a new shard says so if, and only if, it lacks the search indexes', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await fixture.begin('cluster', IMAGE, { image: IMAGE, masters: 1, replicasPerMaster: 0 });
  const master = fixture.master(fixture.id);
  if (String(await fixture.run(master, 'COMMAND', 'INFO', 'FT._LIST')) === '')
    throw new Unavailable('an image with FT._LIST');
  await fixture.run(master, 'FT.CREATE', 'books', 'SCHEMA', 'title', 'TEXT');
  const { remarks } = await fixture.apply(only({ masters: 2 }));
  const lists = await Promise.all(fixture.dataNodes.map((node) => fixture.run(node, 'FT._LIST')));
  const said = remarks.map((remark) => render(remark)).join();
  // An atomic migration brings them along.
  expect(said.includes(`without the search indexes of ${master.name} (books)`)).toBe(
    lists.some((list) => !String(list).includes('books')),
  );
});
