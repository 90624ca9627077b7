import { changedDirectives } from '../../../core/model/config/edit';
import {
  aclEntry,
  differingSettings,
  differingUsers,
  isOwnSetting,
  keepsOwnValue,
  type ServerSettings,
  turnsPersistenceOff,
} from '../../../core/model/config/server-settings';
import { configWord } from '../../../core/model/quoting';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, topologyStructure } from '../../../core/model/topology';
import { timeLimits } from '../../../core/time-limits';
import { loadedModules } from '../../backup/restore/modules';
import { REWRITE } from '../../failover/failover-plan';
import type { Participant } from '../../failover/readiness';
import { applySettings, readSettings } from '../../nodes/server-settings';
import { describedSettings, handMadeSettings } from '../../servers/hand-made';
import { changedConfig, type NodeConfig, readConfig } from '../../servers/node-config';
import { runningImage } from '../../servers/running-image';
import { LOADED_MS } from '../../servers/temporary-server';
import { OVERRIDDEN, TRIAL_DIR, trialConf, withTrialServer } from '../../servers/trial-server';
import type { Rollout } from './hand-over';
import { isDataNode } from './restart-plan';

/** What a replica lacks of the settings and users that its master was given by hand. Contains passwords. */
export interface Carry {
  readonly master: NodeSnapshot;
  readonly replica: NodeSnapshot;
  readonly config: ReadonlyMap<string, string>;
  readonly users: ReadonlyMap<string, readonly string[]>;
  /** Settings in which the two go on differing. */
  readonly left: readonly string[];
}

/**
 * Programs only know the master, so that is where CONFIG SET and ACL SETUSER go, and neither is replicated. After a
 * rolling restart, one of its replicas is master. Changes nothing.
 * @param pending ids of the nodes that will restart
 * @throws Failure, Cancelled, and connection errors
 */
export async function planCarries(rollout: Rollout, pending: ReadonlySet<string>): Promise<Carry[]> {
  const { monitor, topology, change, operation } = rollout;
  const { spec } = topology;
  if (!spec) return [];
  const changing = change.config ? changedDirectives(change.config) : [];
  const read = async ({ id }: NodeSnapshot): Promise<ServerSettings> =>
    readSettings(await monitor.connectionTo(id));
  const described = new Map<string, ServerSettings>();
  const carries: Carry[] = [];
  for (const { master, replicas } of topologyStructure(topology).shards) {
    if (!master || !pending.has(master.id)) continue;
    const { image } = containerOf(master);
    const wanted = await read(master);
    for (const replica of replicas) {
      const present = await read(replica);
      // Other versions have other defaults, and spell the same permissions differently.
      const isAlike = replica.container?.image === image;
      const differing = differingSettings(wanted, present).filter(
        (name) => !isOwnSetting(name) && !keepsOwnValue(name, [wanted, present]) && !changing.includes(name),
      );
      if (differing.length > 0 && !described.has(image))
        described.set(image, await describedSettings(monitor, topology, spec, master, operation.signal));
      const byHand = handMadeSettings(wanted, described.get(image) ?? wanted);
      const config = new Map(
        [...(wanted.config ?? [])].filter(
          ([name, value]) =>
            differing.includes(name) && byHand.includes(name) && !turnsPersistenceOff(name, value),
        ),
      );
      const names = differingUsers(wanted, present).filter((name) => isAlike || !present.users?.has(name));
      const users = new Map([...(wanted.users ?? [])].filter(([name]) => names.includes(name)));
      const left = differing.filter((name) => !config.has(name) && (isAlike || byHand.includes(name)));
      carries.push({ master, replica, config, users, left });
    }
  }
  return carries;
}

export function carryNotes({ master, replica, config, users, left }: Carry): Text[] {
  const names = [...[...config.keys()].sort(), ...[...users.keys()].map(aclEntry)].join(', ');
  const { name } = master;
  return [
    names &&
      text('Settings that were changed manually on {0} are also applied to its replicas: {1}.', name, names),
    left.length > 0 && text('{0} differs from {1} in: {2}.', replica.name, name, left.join(', ')),
  ].flatMap((note) => note || []);
}

/** A replica as it will be once it has what it lacks, and has restarted, after which it copies what it has rejected. */
export function withCarried(carries: readonly Carry[], replica: Participant): Participant {
  const carry = carries.find((one) => one.replica.name === replica.name);
  if (!carry) return replica;
  const memory = ['maxmemory', 'maxmemory-policy'].flatMap((name): [string, string][] => {
    const value = carry.config.get(name);
    return value === undefined ? [] : [[name.replace('-', '_'), value]];
  });
  return {
    ...replica,
    config: replica.config && new Map([...replica.config, ...carry.config]),
    users: replica.users && new Map([...replica.users, ...carry.users]),
    info: new Map([...replica.info, ...memory, ['unexpected_error_replies', '0']]),
  };
}

/** Sets and saves what a replica lacks. @returns notes, also on what it refused @throws Failure, and connection errors */
export async function carryOver({ monitor, operation }: Rollout, carry: Carry): Promise<Text[]> {
  const { replica, config, users } = carry;
  if (config.size + users.size === 0) return carryNotes(carry);
  const connection = await monitor.connectionTo(replica.id);
  const present = await readSettings(connection);
  await operation.proveLock?.();
  const { refused } = await applySettings(connection, {
    config,
    users: present.users && new Map([...present.users, ...users]),
  });
  await connection.run(REWRITE, timeLimits.stalledReply);
  return carryNotes({
    ...carry,
    left: [...carry.left, ...refused.map(({ name, why }) => `${name} (${why})`)],
  });
}

/** A server refuses to exit while it writes its first append-only file. */
const isLeftOut = (name: string): boolean =>
  isOwnSetting(name) || OVERRIDDEN.includes(name) || name === 'appendonly';

/**
 * Reads the files that nodes would have after CONFIG REWRITE, for a trial. On the nodes, that command would make every
 * CONFIG SET permanent, so a temporary twin with their settings and users runs it.
 * @returns a function that throws Failure, Cancelled, and connection errors
 */
export function liveConfigReader(rollout: Rollout): (node: NodeSnapshot) => Promise<NodeConfig> {
  const { monitor, topology, operation } = rollout;
  const known = new Map<string, string>();
  return async (node) => {
    const engine = await monitor.connect();
    const files = await readConfig(engine, node);
    // A sentinel saves each change by itself.
    if (!isDataNode(node)) return files;
    const connection = await monitor.connectionTo(node.id);
    const settings = await readSettings(connection);
    const modules = (await loadedModules({ name: node.name, connection }))
      .filter(({ load: [path] }) => path !== undefined && !files.conf.includes(path))
      .map(({ load }) => `loadmodule ${load.map(configWord).join(' ')}\n`);
    const image = await runningImage(engine, containerOf(node).id, operation.signal);
    const withModules = { ...files, conf: `${files.conf}\n${modules.join('')}` };
    const config = await changedConfig(engine, topology.spec, node, withModules, {});
    const essence = JSON.stringify([
      image,
      trialConf(config.conf, 0).split('\n').sort(),
      [...(settings.config ?? [])].filter(([name]) => !isLeftOut(name)).sort(),
      [...(settings.users ?? [])].map(([name, rules]) => [name, rules.toSorted()]),
    ]);
    const conf =
      known.get(essence) ??
      (await withTrialServer(monitor, { topology, node, image, config }, operation.signal, async (twin) => {
        await applySettings(twin.connection, settings, isLeftOut);
        await twin.connection.run(REWRITE, LOADED_MS);
        return (await readConfig(engine, node, twin.containerId, TRIAL_DIR)).conf;
      }));
    known.set(essence, conf);
    return { conf, nodesConf: files.nodesConf };
  };
}
