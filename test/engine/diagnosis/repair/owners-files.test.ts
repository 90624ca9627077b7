// @module-tag docker
import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { repairTopology } from '../../../../src/diagnosis/repair/repair';
import { work } from '../../../fixtures/fixture';
import { UserProject } from '../../../fixtures/user-project';

test('a repair keeps what the owner wrote, and lists the file that it changes, with its new password', async () => {
  const project = await UserProject.create();
  const master = await project.config('requirepass first-secret\nmasterauth first-secret\n');
  const replica = await project.config('replicaof a 6379\nreplica-read-only no\n');
  await project.service('a', `redis-server /conf/server.conf --repl-diskless-sync-delay 0`, master);
  await project.service('b', `redis-server /conf/server.conf`, replica);
  await project.says('b', 'INFO replication', /link_status:down/);
  const { id } = await project.look('b');
  const file = replica.mount.replace(':/conf', '/server.conf');

  const result = await repairTopology(project.app, id, {}, work());
  const remarks = result.remarks.map((remark) => render(remark)).join('\n');
  expect([result.isResolved, result.changedFiles]).toEqual([true, [file]]);
  expect(await replica.read()).toBe('replicaof a 6379\nreplica-read-only no\nmasterauth first-secret\n');
  expect(remarks).toContain(`${file} now contains a password`);
  expect(remarks).not.toContain('first-secret');

  const finding = /left as you configured it.*: (writable-replica-\w+)/.exec(remarks)?.[1] ?? 'not named';
  const named = await repairTopology(project.app, id, { findingNameOrId: finding }, work());
  expect([named.isResolved, named.changedFiles]).toEqual([true, [file]]);
  expect(await replica.read()).toContain('replica-read-only yes');
  expect(named.remarks.map((remark) => render(remark)).join()).not.toContain('password');
});
