import { readContainerFile } from '../../core/docker/files/files';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { sentinelPasswordLines } from '../../core/model/config/acl';
import { parseDirectives } from '../../core/model/config/directives';
import { SENTINEL_CONF_PATH } from '../../core/model/config/node-paths';
import { requireTopologyExists, warnOnError } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import {
  clientAddressOf,
  parseClientList,
  TOPOLOGY_LAB_CLIENT_NAME,
} from '../../core/model/parse/client-list';
import { SENTINEL_ADMIN_USER } from '../../core/model/secrets';
import type { ContainerNode } from '../../core/model/snapshot';
import { hasContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { allowsAllWithoutPassword } from '../../core/stored/node-files';
import { isExpectedError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { readServerVersion } from './inspect-image';
import { utf8AsLatin1 } from './node-config';
import { readContainerImageName } from './running-image';

/**
 * Adds the missing ACL users to the sentinels of a topology with one password, if they still admit everyone. A secured
 * sentinel gives no vote to a peer that does not log in, so all are secured together, and none is restarted. A sentinel
 * that is paused or fails stays open until the next call. Its failure is logged, so that it keeps no node from
 * starting.
 */
export async function addAclUsersToSentinels(
  monitor: ServerAndContainerAccess,
  topologyId: string,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.origin !== 'created' || topology.spec?.auth !== 'password') return;
  const sentinels = topology.nodes
    .filter(hasContainer)
    .filter(
      ({ intendedRole: intended, container }) => intended === 'sentinel' && container.state !== 'paused',
    )
    .map((node) => new SentinelSecurer(monitor, topologyId, node));
  const unprotectedSentinels = await filterSucceeding(sentinels, (one) => one.admitsAnonymousClients());
  if (unprotectedSentinels.length === 0) return;
  const stopped = unprotectedSentinels.filter((one) => !one.isRunning);
  const running = sentinels.filter((one) => one.isRunning);
  await filterSucceeding(stopped, (one) => one.secureConfigFile());
  // Sentinels that are secured already may have connections from the others that were made without a login.
  await filterSucceeding(await filterSucceeding(running, (one) => one.addLogin()), (one) =>
    one.restrictDefaultUser(),
  );

  /** @returns the sentinels for which `action` neither failed nor returned false */
  async function filterSucceeding(
    candidates: SentinelSecurer[],
    action: (sentinel: SentinelSecurer) => Promise<unknown>,
  ): Promise<SentinelSecurer[]> {
    const warnStillUnprotected = ({ node }: SentinelSecurer) =>
      warnOnError(monitor.log, `${node.name} may still need no login`, isExpectedError);
    const succeeds = (sentinel: SentinelSecurer) =>
      action(sentinel).then((result) => result !== false, warnStillUnprotected(sentinel));
    const results = await awaitAllThenThrow(candidates.map(succeeds));
    return candidates.filter((_, i) => results[i]);
  }
}

/** The lines that {@link sentinelPasswordLines} replace. A sentinel refuses to start with two lines for one user. */
const REPLACED_LINES_PATTERN = new RegExp(
  `^(user (default|${SENTINEL_ADMIN_USER})|sentinel sentinel-(user|pass)) .*\\n?`,
  'gm',
);

class SentinelSecurer {
  constructor(
    private readonly monitor: ServerAndContainerAccess,
    private readonly topologyId: string,
    readonly node: ContainerNode,
  ) {}

  get isRunning(): boolean {
    return this.node.container.state === 'running';
  }

  /**
   * Decides by the sentinel's file, which is written last, and can be read without waiting for a server that does not
   * reply.
   */
  async admitsAnonymousClients(): Promise<boolean> {
    const conf = await readContainerFile(
      await this.monitor.connect(),
      this.node.container.id,
      SENTINEL_CONF_PATH,
    );
    if (!conf) return false;
    const isDefaultUserLine = ([name, user]: readonly string[]): boolean =>
      name === 'user' && user === 'default';
    const rules = parseDirectives(conf.toString('utf8')).find(isDefaultUserLine);
    return (
      (rules === undefined || allowsAllWithoutPassword(rules)) &&
      serverSupports(await this.#serverVersion(), 'sentinelAcl')
    );
  }

  /** Makes the sentinel accept and send the login, but takes no permission away yet. */
  async addLogin(): Promise<void> {
    const [, adminCommand = [], ...peerLoginCommands] = await this.#commands();
    await (await this.#connection()).runAllOrThrow([adminCommand, ...peerLoginCommands]);
  }

  /**
   * Restricts the default user. The connections of other sentinels and of Topology Lab that were made without a login
   * would be left without their rights, so they are ended, and made again with it.
   */
  async restrictDefaultUser(): Promise<void> {
    const connection = await this.#connection();
    await connection.run(['AUTH', SENTINEL_ADMIN_USER, await this.#password()]);
    const anonymousClients = parseClientList(String(await connection.run(['CLIENT', 'LIST']))).filter(
      ({ user, name }) =>
        user === 'default' && (/^sentinel-\w+-cmd$/.test(name) || name.startsWith(TOPOLOGY_LAB_CLIENT_NAME)),
    );
    const [defaultUserCommand = []] = await this.#commands();
    const killCommands = anonymousClients.map((client) => [
      'CLIENT',
      'KILL',
      'ADDR',
      clientAddressOf(client),
    ]);
    const commands = [defaultUserCommand, ...killCommands, ['SENTINEL', 'FLUSHCONFIG']];
    await (await this.#connection()).runAllOrThrow(commands);
  }

  /** Edits the file of a stopped sentinel, so that it is secured and can ask for votes, whoever starts it. */
  async secureConfigFile(): Promise<void> {
    const lines = utf8AsLatin1((await this.#configLines()).join('\n'));
    const edit = (content: string): string =>
      `${content.replace(REPLACED_LINES_PATTERN, '').trimEnd()}\n${lines}\n`;
    await editContainerFile(
      await this.monitor.connect(),
      this.node.container.id,
      SENTINEL_CONF_PATH,
      edit,
      undefined,
    );
  }

  /** The commands that do what its configuration lines would, in their order. */
  async #commands(): Promise<string[][]> {
    return parseDirectives((await this.#configLines()).join('\n')).map(([directive, name = '', ...values]) =>
      directive === 'user'
        ? ['ACL', 'SETUSER', name, name === SENTINEL_ADMIN_USER ? 'resetpass' : 'resetkeys', ...values]
        : ['SENTINEL', 'CONFIG', 'SET', name, ...values],
    );
  }

  async #configLines(): Promise<string[]> {
    return sentinelPasswordLines(await this.#password(), await this.#serverVersion());
  }

  async #serverVersion(): Promise<ServerVersion> {
    const engine = await this.monitor.connect();
    return readServerVersion(
      engine,
      await readContainerImageName(engine, this.node.container.id),
      NEVER_ABORTED,
    );
  }

  async #password(): Promise<string> {
    return requireTopologyExists((await this.monitor.credentials.secretsOf(this.topologyId)).password);
  }

  #connection(): Promise<NodeConnection> {
    return this.monitor.connectionTo(this.node.id);
  }
}
