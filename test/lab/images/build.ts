import { chmodSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { withLock } from '../lock';
import { run } from '../run';
import type { Say } from '../say';
import { aptRoot } from './apt-root';
import { addBusRule } from './bus-rule';
import { addRedisFromConda } from './conda';
import { type Contract, script } from './contract';
import { packageFile, packageFiles } from './packages';
import type { Release } from './releases';
import { Rootfs } from './rootfs';

/** The label that distinguishes images built here from official ones. */
export const recipeLabel = 'topology-lab.recipe';

/** Raise this with every change to what is built here: images with a lower number are rebuilt. */
export const recipe = 2;

const serverUser = 999;

/**
 * Builds an image from packages that behaves like the official one, without a registry or the engine's builder.
 */
export async function buildImage(release: Release, say: Say): Promise<void> {
  const { tag, contract, suite, conda } = release;
  const { product } = contract;
  await withLock('images', async () => {
    say(`building ${tag} from packages (Debian ${suite}${conda ? ', conda-forge' : ''})`);
    const apt = await aptRoot(suite);
    const server = conda ? 'libc6' : `${product}-tools`;
    const debs = await packageFiles(apt, [server, 'libcap-ng0', ...contract.programs]);
    const root = new Rootfs();
    try {
      await root.unpack(debs);
      const version = conda
        ? await addRedisFromConda(root, conda)
        : (/-tools_(?:\d+%3a)?([\d.]+)/.exec(debs.join())?.[1] ?? '');
      // Only the program that entry points need, out of some fifty in the package. Its library, libcap-ng0, is
      // installed for it.
      await root.take(await packageFile(apt, 'util-linux'), 'usr/bin/setpriv');
      if (contract.module) await addModule(root);
      await fillIn(root, release);
      if (release.actsAs) addBusRule(root);
      await root.importAs(tag, imageSettings(release, release.actsAs ?? version), serverUser);
    } finally {
      root.remove();
    }
  });
  // Proves that libraries, entry point and user are in place.
  const proof = ['run', '--rm', '--network', 'none', tag, `${product}-server`, '--version'];
  const version = /v=(\S+)/.exec(await run('docker', proof, { timeoutMs: 60_000 }))?.[1];
  say(`built ${tag} (${product} ${version})`);
}

/** The settings of the official images, as options of `docker import --change`. */
function imageSettings({ contract, volume }: Release, version: string): string[] {
  const { product, entryPoint } = contract;
  return [
    'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    `ENV ${product.toUpperCase()}_VERSION=${version}`,
    `ENTRYPOINT ${JSON.stringify(entryPoint)}`,
    `CMD ["${product}-server"]`,
    'WORKDIR /data',
    'EXPOSE 6379',
    `LABEL ${recipeLabel}=${recipe}`,
    ...(volume ? ['VOLUME /data'] : []),
  ];
}

/** Every server version loads the module, whatever suite it was built for. Not every suite has it. */
async function addModule(root: Rootfs): Promise<void> {
  const deb = await packageFile(await aptRoot('bookworm'), 'redis-redisearch');
  await root.take(deb, 'usr/lib/redis/modules/redisearch.so', 'usr/local/lib/redis/modules/redisearch.so');
}

async function fillIn(root: Rootfs, { tag, contract, suite }: Release): Promise<void> {
  const { product, dataMode } = contract;
  if (root.has('usr/bin/busybox')) await root.fillUpFromBusybox();
  nameServers(root, product);
  root.write('etc/passwd', users(product));
  root.write('etc/group', `root:x:0:\nnogroup:x:65534:\n${product}:x:${serverUser}:\n`);
  root.write('etc/nsswitch.conf', 'hosts: files dns\n');
  root.write(
    'etc/os-release',
    `ID=debian\nVERSION_CODENAME=${suite}\nPRETTY_NAME="${tag} from Debian ${suite}"\n`,
  );
  root.write('usr/local/bin/docker-entrypoint.sh', script(contract.script), 0o755);
  chmodSync(join(root.dir, 'data'), dataMode);
}

/**
 * Server, sentinel and check tools are one program that acts according to the name it is called by. Debian installs it
 * as check-rdb, its name in the tools package. Official images have it in /usr/local/bin; ours have a script there that
 * runs it.
 */
function nameServers(root: Rootfs, product: Contract['product']): void {
  const own = (name: string): string => `usr/bin/${product}-${name}`;
  if (!root.has(own('check-rdb'))) throw new Error(`${product}-tools has no ${product}-check-rdb`);
  renameSync(join(root.dir, own('check-rdb')), join(root.dir, own('server')));
  for (const name of ['check-rdb', 'check-aof', 'sentinel']) root.link(own(name), `${product}-server`);
  root.write(`usr/local/bin/${product}-server`, script('server.sh'), 0o755);
  root.link(`usr/local/bin/${product}-sentinel`, `${product}-server`);
  if (product === 'redis') return;
  for (const name of ['server', 'sentinel', 'check-rdb', 'check-aof', 'cli', 'benchmark']) {
    root.link(`usr/bin/redis-${name}`, `${product}-${name}`);
  }
  for (const name of ['server', 'sentinel']) root.link(`usr/local/bin/redis-${name}`, `${product}-server`);
}

function users(product: Contract['product']): string {
  return `root:x:0:0:root:/root:/bin/sh
nobody:x:65534:65534:nobody:/:/bin/false
${product}:x:${serverUser}:${serverUser}::/data:/bin/sh
`;
}
