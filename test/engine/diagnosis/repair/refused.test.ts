// @module-tag docker

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findingLines } from '../../../../src/cli/diagnosis/finding-lines';
import { render } from '../../../../src/core/model/text';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { repairTopology } from '../../../../src/diagnosis/repair/repair';
import { createCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { work } from '../../../fixtures/fixture';
import { UserProject } from '../../../fixtures/user-project';
import { runPrinted } from './run-printed';

test('the commands for a second master work as printed, with a user, a password, client certificates and only valkey-cli', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  const password = 'never$in-sight';
  const authority = createCertificateAuthority({ id: '12345678', name: 'theirs' }, Date.now());
  const { certificate, key } = authority.issue({
    container: 'any',
    name: 'any',
    address: '172.17.0.2',
    index: 0,
  });
  const folder = await project.folder({
    ca: authority.certificate,
    crt: certificate,
    key,
    conf: `port 0\ntls-port 6390\ntls-cert-file /tls/crt\ntls-key-file /tls/key\ntls-ca-cert-file /tls/ca\ntls-replication yes
repl-diskless-sync-delay 0\nuser default off\nuser boss on >${password} ~* &* +@all\n`,
  });
  const options = { image: 'valkey/valkey:8.1', mount: `${folder}:/tls` };
  await project.service('a', 'valkey-server /tls/conf', options);
  for (const name of ['b', 'c'])
    await project.service(
      name,
      `valkey-server /tls/conf --replicaof a 6390 --masteruser boss --masterauth ${password}`,
      options,
    );
  await project.docker('exec', '-u', '0', project.name('b'), 'sh', '-c', 'rm "$(command -v redis-cli)"');
  const client = `valkey-cli -p 6390 --tls --cacert /tls/ca --cert /tls/crt --key /tls/key --user boss --pass ${password}`;
  const ask = (name: string, command: string) =>
    project.docker('exec', project.name(name), ...`${client} ${command}`.split(' '));
  const isLinked = (name: string) =>
    project.until(`${name} is linked`, async () =>
      /link_status:up/.test(await ask(name, 'INFO replication')),
    );
  await Promise.all(['b', 'c'].map(isLinked));
  await ask('a', 'SET shared 1');
  const { id } = await project.logIn('b', { user: 'boss', password });
  for (const command of [
    'REPLICAOF NO ONE',
    'SET only-on-b 1',
    'CONFIG SET masterauth ',
    'CONFIG SET masteruser ',
  ])
    await ask('b', command);
  await project.look('b');

  const { topology, findings } = await diagnoseTopology(project.app, id);
  const printed = findingLines(findings, topology).join('\n');
  expect(printed).toContain('is itself a master');
  expect(printed).not.toContain(password);

  await expect(runPrinted(printed, 'wrong\n')).rejects.toThrow('exited with 1');
  expect(await ask('b', 'GET only-on-b')).toBe('1');

  const saved = await runPrinted(printed, `${password}\n`);
  await isLinked('b');
  expect(await ask('b', 'KEYS *')).toBe('shared');
  const [copy = ''] = await readdir(saved);
  expect(await readFile(join(saved, copy), 'latin1')).toContain('only-on-b');
});

test('a master that the sentinels have replaced follows the new one only if the loss is accepted, after a backup', async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.look('b');
  // The sentinel starts afterwards, so it never finds this server.
  await project.cli('b', 'REPLICAOF', 'NO', 'ONE');
  const config = await project.config(`sentinel monitor main ${await project.ip('a')} 6379 1\n`);
  await project.service('s', 'redis-server /conf/server.conf --sentinel', config);
  await project.says('a', 'SET new 1', /OK/);
  await project.says('b', 'SET old 1', /OK/);

  const remarks = await project.repair('b');
  expect(remarks).toMatch(/still a master, although the sentinels have chosen/);
  expect(await project.cli('b', 'KEYS', '*')).toBe('old');

  const [finding = ''] = /two-masters-\w+/.exec(remarks) ?? [];
  const result = await repairTopology(
    project.app,
    project.of('b').id,
    { findingNameOrId: finding },
    { ...work(), acceptLoss: true },
  );
  expect(result.remarks.map((remark) => render(remark)).join()).toMatch(/is in the backup/);
  expect(await project.cli('b', 'KEYS', '*')).toBe('new');
});
