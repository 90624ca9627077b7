import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { readPlainFile } from '../../core/docker/files/files';
import { type Directive, directivesIn, sentinelLines, usualName } from '../../core/model/config/directives';
import type { ServerSettings } from '../../core/model/config/server-settings';
import { REPLICA_COMMANDS, SENTINEL_COMMANDS, WRITE_COMMANDS } from '../../core/model/observed/evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { NodeControl } from '../../core/monitor/roles';
import { readStartup } from '../../core/startup/read-startup';
import { readSettings } from '../../topologies/nodes/server-settings';
import type { NodeStart } from '../../topologies/nodes/start-config';
import { settleAll } from '../../topologies/nodes/wait';
import type { EligibleUser, KnownPassword, LoginFacts } from './plans/choose-login';

/** @param masterName set if the node is a sentinel */
export type LinkLogins = (node: NodeSnapshot, master: NodeSnapshot, masterName?: string) => LoginFacts;

interface NodeSecrets extends Partial<ServerSettings> {
  readonly node: NodeSnapshot;
  readonly directives: readonly Directive[];
  readonly passwords: readonly KnownPassword[];
  /** How we log in, which is all that is known of a server that refuses ACL LIST. */
  readonly ours: EligibleUser | undefined;
}

const hashOf = (password: string): string => createHash('sha256').update(password).digest('hex');

/** Reads the logins that the nodes use and accept. @throws Failure, and connection errors */
export async function readLinkLogins(
  monitor: NodeControl,
  topology: TopologySnapshot,
  starts: ReadonlyMap<string, NodeStart>,
): Promise<LinkLogins> {
  const all = await settleAll(
    topology.nodes.flatMap((node) => {
      const start = starts.get(node.id);
      return start ? [readSecrets(monitor, topology, node, start)] : [];
    }),
  );
  return (node, master, masterName) => {
    const [own, target] = [node, master].map(({ id }) => all.find((one) => one.node.id === id));
    const peers = all.filter((one) => one !== own).map((one) => loginOf(one, masterName));
    return {
      users: target
        ? eligibleUsers(target, masterName === undefined ? REPLICA_COMMANDS : SENTINEL_COMMANDS)
        : [],
      passwords: all.flatMap(({ passwords }) => passwords),
      current: own ? loginOf(own, masterName) : {},
      peerUsers: peers.flatMap(({ user = 'default', password }) => (password ? user : [])),
    };
  };
}

async function readSecrets(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  { containerId, content, options }: NodeStart,
): Promise<NodeSecrets> {
  const engine = await monitor.connect();
  const settings =
    node.answer.kind === 'data' ? await readSettings(await monitor.connectionTo(node.id)) : undefined;
  const setting = (name: string): string => settings?.config?.get(name) ?? '';
  const acl = setting('aclfile')
    ? await readPlainFile(engine, containerId, posix.resolve(setting('dir'), setting('aclfile')))
    : undefined;
  const directives = directivesIn(`${content}\n${acl?.content.toString('utf8') ?? ''}`);

  const inOptions = directivesIn(options).flatMap(passwordsIn);
  const { login: found } = await readStartup(engine, containerId);
  const ours = await monitor.credentials.loginFor(engine, node, topology);
  const known = (source: KnownPassword['source'], ...passwords: (string | undefined)[]): KnownPassword[] =>
    passwords.flatMap((password) => (password ? { password, hash: hashOf(password), source } : []));
  return {
    node,
    ...settings,
    directives: [...directives, ...directivesIn(options)],
    passwords: [
      ...known('file', ...directives.flatMap(passwordsIn)),
      ...known('container', ...inOptions, found?.password),
      ...known('other', setting('masterauth'), setting('requirepass'), ours?.password),
    ],
    ours: ours && { name: ours.user ?? 'default', hashes: [hashOf(ours.password)], canWrite: true },
  };
}

export function passwordsIn([name, ...values]: Directive): string[] {
  if (name === 'user') return values.filter((rule) => rule.startsWith('>')).map((rule) => rule.slice(1));
  if (name === 'sentinel') return values[0]?.toLowerCase() === 'auth-pass' ? values.slice(2) : [];
  return ['requirepass', 'masterauth'].includes(usualName(name)) ? values : [];
}

function loginOf({ config, directives }: NodeSecrets, masterName: string | undefined): LoginFacts['current'] {
  if (masterName === undefined)
    return { user: config?.get('masteruser') || undefined, password: config?.get('masterauth') || undefined };
  const option = (wanted: string): string | undefined =>
    sentinelLines(directives).findLast(({ setting, name }) => setting === wanted && name === masterName)
      ?.values[0];
  return { user: option('auth-user'), password: option('auth-pass') };
}

function eligibleUsers({ node, users, ours }: NodeSecrets, needed: readonly string[]): EligibleUser[] {
  if (!users) return ours ? [ours] : [];
  return [...users].flatMap(([name, rules]) => {
    const denied = node.evidence?.deniedCommands?.find(({ user }) => user === name)?.commands ?? [];
    if (!rules.includes('on') || needed.some((command) => denied.includes(command))) return [];
    const hashes = rules.filter((rule) => rule.startsWith('#')).map((rule) => rule.slice(1));
    return { name, hashes, canWrite: !WRITE_COMMANDS.every((command) => denied.includes(command)) };
  });
}
