import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { readRegularFile } from '../../core/docker/files/files';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import {
  type ConfigDirective,
  canonicalDirectiveName,
  parseDirectives,
  sentinelDirectivesIn,
} from '../../core/model/config/directives';
import type { ServerSettings } from '../../core/model/config/server-settings';
import {
  REPLICA_TO_MASTER_COMMANDS,
  SAMPLE_WRITE_COMMANDS,
  SENTINEL_TO_DATA_NODE_COMMANDS,
} from '../../core/model/observed/evidence/required-commands';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readServerSettings } from '../../topologies/nodes/server-settings';
import type { NodeStartConfig } from '../../topologies/nodes/start-config';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import type { DiscoveredPassword, EligibleLinkUser, LinkLoginCandidates } from '../repair-plans/choose-login';

/** @param masterName set if the node is a sentinel */
export type LoginCandidatesLookup = (
  node: NodeSnapshot,
  master: NodeSnapshot,
  masterName?: string,
) => LinkLoginCandidates;

interface NodeSecrets extends Partial<ServerSettings> {
  readonly node: NodeSnapshot;
  readonly directives: readonly ConfigDirective[];
  readonly passwords: readonly DiscoveredPassword[];
  /** Our own login, which is all that is known of a server that refuses ACL LIST. */
  readonly ourUser: EligibleLinkUser | undefined;
}

const hashOf = (password: string): string => createHash('sha256').update(password).digest('hex');

/** Reads the logins that the nodes use and accept. @throws Failure, and connection errors */
export async function readLoginCandidatesLookup(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  startConfigs: ReadonlyMap<string, NodeStartConfig>,
): Promise<LoginCandidatesLookup> {
  const allSecrets = await awaitAllThenThrow(
    topology.nodes.flatMap((node) => {
      const startConfig = startConfigs.get(node.id);
      return startConfig ? [readSecrets(monitor, topology, node, startConfig)] : [];
    }),
  );
  return (node, master, masterName) => {
    const [nodeSecrets, masterSecrets] = [node, master].map(({ id }) =>
      allSecrets.find((one) => one.node.id === id),
    );
    const peerLogins = allSecrets.filter((one) => one !== nodeSecrets).map((one) => loginOf(one, masterName));
    return {
      users: masterSecrets
        ? eligibleUsers(
            masterSecrets,
            masterName === undefined ? REPLICA_TO_MASTER_COMMANDS : SENTINEL_TO_DATA_NODE_COMMANDS,
          )
        : [],
      passwords: allSecrets.flatMap(({ passwords }) => passwords),
      currentLogin: nodeSecrets ? loginOf(nodeSecrets, masterName) : {},
      peerUsers: peerLogins.flatMap(({ user = 'default', password }) => (password ? user : [])),
    };
  };
}

async function readSecrets(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  { containerId, content, commandLineConfig: options }: NodeStartConfig,
): Promise<NodeSecrets> {
  const engine = await monitor.connect();
  const settings =
    node.pollResult.kind === 'data'
      ? await readServerSettings(await monitor.connectionTo(node.id))
      : undefined;
  const setting = (name: string): string => settings?.config?.get(name) ?? '';
  const aclFile = setting('aclfile')
    ? await readRegularFile(engine, containerId, posix.resolve(setting('dir'), setting('aclfile')))
    : undefined;
  const directives = parseDirectives(`${content}\n${aclFile?.content.toString('utf8') ?? ''}`);

  const optionPasswords = parseDirectives(options).flatMap(passwordsInDirective);
  const { login: startupLogin } = await readServerStartup(engine, containerId);
  const ourLogin = await monitor.credentials.loginForNode(engine, node, topology);
  const toDiscoveredPasswords = (
    source: DiscoveredPassword['source'],
    ...passwords: (string | undefined)[]
  ): DiscoveredPassword[] =>
    passwords.flatMap((password) => (password ? { password, hash: hashOf(password), source } : []));
  return {
    node,
    ...settings,
    directives: [...directives, ...parseDirectives(options)],
    passwords: [
      ...toDiscoveredPasswords('file', ...directives.flatMap(passwordsInDirective)),
      ...toDiscoveredPasswords('container', ...optionPasswords, startupLogin?.password),
      ...toDiscoveredPasswords('other', setting('masterauth'), setting('requirepass'), ourLogin?.password),
    ],
    ourUser: ourLogin && {
      name: ourLogin.user ?? 'default',
      passwordHashes: [hashOf(ourLogin.password)],
      canWrite: true,
    },
  };
}

export function passwordsInDirective([name, ...values]: ConfigDirective): string[] {
  if (name === 'user') return values.filter((rule) => rule.startsWith('>')).map((rule) => rule.slice(1));
  if (name === 'sentinel') return values[0]?.toLowerCase() === 'auth-pass' ? values.slice(2) : [];
  return ['requirepass', 'masterauth'].includes(canonicalDirectiveName(name)) ? values : [];
}

function loginOf(
  { config, directives }: NodeSecrets,
  masterName: string | undefined,
): LinkLoginCandidates['currentLogin'] {
  if (masterName === undefined)
    return { user: config?.get('masteruser') || undefined, password: config?.get('masterauth') || undefined };
  const readOption = (optionName: string): string | undefined =>
    sentinelDirectivesIn(directives).findLast(
      ({ setting, name }) => setting === optionName && name === masterName,
    )?.values[0];
  return { user: readOption('auth-user'), password: readOption('auth-pass') };
}

function eligibleUsers(
  { node, users, ourUser }: NodeSecrets,
  neededCommands: readonly string[],
): EligibleLinkUser[] {
  if (!users) return ourUser ? [ourUser] : [];
  return [...users].flatMap(([name, rules]) => {
    const deniedCommands = node.evidence?.deniedCommands?.find(({ user }) => user === name)?.commands ?? [];
    if (!rules.includes('on') || neededCommands.some((command) => deniedCommands.includes(command)))
      return [];
    const hashes = rules.filter((rule) => rule.startsWith('#')).map((rule) => rule.slice(1));
    return {
      name,
      passwordHashes: hashes,
      canWrite: !SAMPLE_WRITE_COMMANDS.every((command) => deniedCommands.includes(command)),
    };
  });
}
