// No damage destroys the only copy of an acknowledged write, so none excuses a loss.
import { setTimeout as sleep } from 'node:timers/promises';
import { keySlot } from '../../../src/core/model/slots/key-slot';
import type { Spec } from '../../../src/core/model/spec';
import { run } from '../../lab/run';
import { messageOf } from '../../lab/say';
import { TAGS } from './client';
import type { DamageKind } from './plan-state';
import { NotPossible, nearDamage, oneOf, type Scene } from './scene';
import { isLinked, type Server } from './servers';

/** Takes away the cause of a damage, which is not the product's job. */
export interface Cure {
  readonly beforeStart?: () => Promise<unknown>;
  readonly afterStart?: () => Promise<unknown>;
}

const WRONG_PASSWORD = 'no-longer-right';

/** How long a slow full sync takes. ms */
const SYNC_MS = 8000;

const BALLAST = 'x'.repeat(32 * 1024);

/** More than fits under the memory limit. */
const BALLAST_KEYS = 600;

const DOCKER = { timeoutMs: 60_000 };

export const DAMAGES: Readonly<Record<DamageKind, (scene: Scene, random: () => number) => Promise<Cure>>> = {
  replicaStopped: (scene, random) => command(scene, 'stop', shardOf(scene, random).replica),

  replicaCrashed: (scene, random) => command(scene, 'kill', shardOf(scene, random).replica),

  async replicaFrozen(scene, random) {
    await command(scene, 'pause', shardOf(scene, random).replica);
    return { beforeStart: () => scene.lab.run(['unpause']) };
  },

  /** They run and can be promoted, but cannot log in to their master. Where there are several, it may hit one or all. */
  async replicaBehind(scene, random) {
    const { servers } = scene;
    const { master, replica } = shardOf(scene, random);
    const right = await setting(scene, replica, 'masterauth');
    for (const one of random() < 0.3 ? [replica] : servers.replicasOf(master).filter(isLinked))
      await servers.send(
        one,
        ['CONFIG', 'SET', 'masterauth', WRONG_PASSWORD],
        ['CLIENT', 'KILL', 'TYPE', 'master'],
      );
    await sleep(300);
    const afterStart = async () => {
      // An operation may have saved the wrong password, or copied it to another node.
      for (const server of servers.data.filter(({ info }) => info))
        if ((await setting(scene, server, 'masterauth')) === WRONG_PASSWORD)
          await servers.send(server, ['CONFIG', 'SET', 'masterauth', right], ['CONFIG', 'REWRITE']);
    };
    return { afterStart };
  },

  /** The replicas of a master have missed more than its backlog holds, and its snapshot takes as long as a large one. */
  async replicaSyncing(scene, random) {
    const { servers } = scene;
    const { master } = shardOf(scene, random);
    const key = `${await tagOf(scene, master, random)}overflow`;
    const backlog = await setting(scene, master, 'repl-backlog-size');
    const usual = await setting(scene, master, 'rdb-key-save-delay');
    const delay = Math.ceil((SYNC_MS * 1000) / (Number(await servers.send(master, ['DBSIZE'])) + 1));
    const syncs = () => Number(master.info?.get('sync_full'));
    const before = syncs();
    await servers.send(master, ['CONFIG', 'SET', 'repl-backlog-size', 16_384, 'rdb-key-save-delay', delay]);
    try {
      // In one transaction, because the master may refuse writes once its replicas are gone.
      const overflow = Array.from({ length: 8 }, () => ['SET', key, BALLAST] as const);
      await servers
        .send(master, ['MULTI'], ['CLIENT', 'KILL', 'TYPE', 'replica'], ...overflow, ['DEL', key], ['EXEC'])
        .catch(notIfRefused);
      await until(() => syncs() > before, 'no full sync began');
    } finally {
      await servers.send(master, [
        'CONFIG',
        'SET',
        'repl-backlog-size',
        backlog,
        'rdb-key-save-delay',
        usual,
      ]);
    }
    return {};
  },

  /** It crashes at a moment when all its replicas have every write. */
  async masterCrashed(scene, random) {
    const { servers, client, damaged } = scene;
    const whole = servers.masters.filter((one) => !damaged.has(one));
    const master = oneOf(whole, random, 'master with healthy replicas');
    const replicas = servers.replicasOf(master);
    for (const server of [master, ...replicas]) damaged.add(server);
    await client.rest();
    try {
      await servers.look();
      const offset = Number(master.info?.get('master_repl_offset'));
      const hasAll = ({ info }: Server) => Number(info?.get('master_repl_offset')) >= offset;
      await until(() => replicas.length > 0 && replicas.every(hasAll), 'its replicas did not catch up');
      return await command(scene, 'kill', master);
    } finally {
      client.goOn();
    }
  },

  /** A move was interrupted, with some of a slot's keys on each master. */
  async slotOpen(scene, random) {
    const { servers, damaged } = scene;
    const from = nearDamage(scene, servers.masters, random, 'master');
    const to = oneOf(
      servers.masters.filter((one) => one !== from),
      random,
      'second master',
    );
    const slot = keySlot(await tagOf(scene, from, random));
    const [source, target] = [await selfOf(scene, from), await selfOf(scene, to)];
    if ([source, target].some(({ isOpen }) => isOpen)) throw new NotPossible('a slot is open already');
    for (const master of [from, to])
      for (const one of [master, ...servers.replicasOf(master)]) damaged.add(one);
    await servers.send(to, ['CLUSTER', 'SETSLOT', slot, 'IMPORTING', source.id]).catch(notIfRefused);
    await servers.send(from, ['CLUSTER', 'SETSLOT', slot, 'MIGRATING', target.id]).catch(notIfRefused);
    const keys = (await servers.send(from, ['CLUSTER', 'GETKEYSINSLOT', slot, 30])) as string[];
    const { admin } = servers;
    const login = admin ? ['AUTH2', admin.user ?? 'default', admin.password] : [];
    await servers
      .send(from, ['MIGRATE', target.ip, to.port, '', 0, 5000, ...login, 'KEYS', ...keys])
      .catch(notIfRefused);
    scene.say(`  slot ${slot}: ${keys.length} keys went from ${from.name} to ${to.name}`);
    return {};
  },

  /** A folder is in the way of the snapshot. Unlike missing permissions, that also stops a server that runs as root. */
  async saveFailing(scene, random) {
    const { servers, spec, damaged } = scene;
    const master = nearDamage(scene, servers.masters, random, 'master');
    // Such a master answers PING with an error, so the sentinels replace it without any command of ours.
    if (spec.shape === 'sentinel' && spec.persistence === 'rdb' && damaged.has(master))
      throw new NotPossible('a replica that lacks writes could be promoted');
    for (const server of [master, ...servers.replicasOf(master)]) damaged.add(server);
    const setAside = 'if [ -f dump.rdb ]; then mv dump.rdb last.rdb; fi';
    await inDataFolder(spec, master, `${setAside} && mkdir -p dump.rdb`);
    scene.say(`  ${master.name} cannot save`);
    await servers.send(master, ['BGSAVE', 'SCHEDULE']).catch((error: unknown) => {
      if (!messageOf(error).includes('already in progress')) throw error;
    });
    await sleep(300);
    return {
      async beforeStart() {
        if (!servers.all.includes(master)) return;
        const putBack = 'if [ -f last.rdb ]; then mv last.rdb dump.rdb; fi';
        await inDataFolder(spec, master, `if [ -d dump.rdb ]; then rmdir dump.rdb && ${putBack}; fi`);
      },
      async afterStart() {
        if (!master.info || !servers.all.includes(master)) return;
        const persistence = String(await servers.send(master, ['INFO', 'persistence']));
        if (/rdb_bgsave_in_progress:0.*rdb_last_bgsave_status:err/s.test(persistence))
          await servers.send(master, ['BGSAVE', 'SCHEDULE']);
      },
    };
  },

  /** Another program has filled a master with keys that expire, until it refuses writes or evicts. */
  async memoryFull(scene, random) {
    const { servers, damaged } = scene;
    const master = nearDamage(scene, servers.masters, random, 'master');
    for (const server of [master, ...servers.replicasOf(master)]) damaged.add(server);
    const tag = await tagOf(scene, master, random);
    await servers.on(master, async (connection) => {
      for (let i = 0; i < BALLAST_KEYS; i++) {
        const reply = await connection.set(`${tag}ballast:${i}`, BALLAST, 'EX', 3600).catch(messageOf);
        if (reply.startsWith('OOM')) break;
        if (reply !== 'OK') throw new NotPossible(reply);
      }
    });
    scene.say(`  ${master.name} is full`);
    return {};
  },
};

/** A master and one of its replicas that is in sync. @throws NotPossible */
function shardOf(scene: Scene, random: () => number): { master: Server; replica: Server } {
  const { servers, damaged } = scene;
  const linked = (master: Server) => servers.replicasOf(master).filter(isLinked);
  const masters = servers.masters.filter((one) => linked(one).length > 0);
  const master = nearDamage(scene, masters, random, 'master with a replica in sync');
  const replica = oneOf(linked(master), random, 'replica');
  for (const server of [master, ...servers.replicasOf(master)]) damaged.add(server);
  scene.say(`  ${replica.name}, replica of ${master.name}`);
  return { master, replica };
}

async function command({ lab }: Scene, name: string, node: Server): Promise<Cure> {
  const { outcome, words } = await lab.run([name, node.name]);
  if (outcome !== 'done') throw new NotPossible(words);
  return {};
}

async function setting({ servers }: Scene, server: Server, name: string): Promise<string> {
  return ((await servers.send(server, ['CONFIG', 'GET', name])) as string[])[1] ?? '';
}

/** Also works if the node is stopped. The built-in engine gives a volume to only one running container. */
async function inDataFolder({ image }: Spec, { name }: Server, script: string): Promise<void> {
  const format = '{{.State.Running}}{{range .Mounts}} {{.Name}}{{end}}';
  const [isRunning, volume] = (await run('docker', ['inspect', '--format', format, name], DOCKER))
    .trim()
    .split(' ');
  const where =
    isRunning === 'true'
      ? ['exec', name]
      : ['run', '--rm', '--network', 'none', '-v', `${volume}:/data`, image];
  await run('docker', [...where, 'sh', '-c', `cd /data && ${script}`], DOCKER);
}

/** What a cluster node says of itself. */
async function selfOf({ servers }: Scene, server: Server) {
  const lines = String(await servers.send(server, ['CLUSTER', 'NODES'])).split('\n');
  const [id = '', address = '', ...fields] = lines.find((line) => line.includes('myself'))?.split(' ') ?? [];
  const ranges = fields.slice(6).map((range) => range.split('-').map(Number));
  return {
    id,
    ip: address.split(':')[0] ?? '',
    isOpen: fields.some((field) => field.startsWith('[')),
    owns: (slot: number) => ranges.some(([first = 0, last = first]) => slot >= first && slot <= last),
  };
}

/** A hash tag whose keys a master holds. @throws NotPossible */
async function tagOf(scene: Scene, master: Server, random: () => number): Promise<string> {
  if (scene.spec.shape !== 'cluster') return '';
  const { owns } = await selfOf(scene, master);
  const tags = TAGS.filter((tag) => owns(keySlot(tag)));
  return oneOf(tags, random, 'slot with many keys');
}

/** An earlier damage can make a server refuse what a later one needs. */
function notIfRefused(error: unknown): never {
  throw error instanceof Error && error.name === 'ReplyError' ? new NotPossible(error.message) : error;
}

/** @throws NotPossible */
async function until(isSo: () => boolean, otherwise: string): Promise<void> {
  for (const end = Date.now() + 5000; !isSo(); await sleep(50))
    if (Date.now() > end) throw new NotPossible(otherwise);
}
