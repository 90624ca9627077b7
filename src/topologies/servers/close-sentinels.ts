import { editFile } from '../../core/docker/containers/start-server';
import { readFile } from '../../core/docker/files/files';
import { sentinelPasswordLines, sentinelsKnowUsers } from '../../core/model/config/acl';
import { directivesIn } from '../../core/model/config/directives';
import { SENTINEL_CONF } from '../../core/model/config/node-paths';
import { existing, warnOf } from '../../core/model/failure';
import type { ServerVersion } from '../../core/model/images/server-version';
import { NEVER } from '../../core/model/operation-context';
import { addressOf, OWN_CLIENT_NAME, parseClientList } from '../../core/model/parse/client-list';
import { SENTINEL_ADMIN } from '../../core/model/secrets';
import type { ContainerNode } from '../../core/model/snapshot';
import { hasContainer } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { admitsEveryone } from '../../core/stored/node-files';
import { isForeseen } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { serverVersionOf } from './inspect-image';
import { asBytes } from './node-config';
import { runningImage } from './running-image';

/**
 * Gives the sentinels of a topology with one password the users that they lack if they still admit everyone.
 * A closed sentinel gives no vote to one that does not log in, so all are closed together, and none is restarted.
 * One that is paused or fails stays open until the next call. Its failure is logged, so that it keeps no node from starting.
 */
export async function closeSentinels(monitor: NodeControl, topologyId: string): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.origin !== 'created' || topology.spec?.auth !== 'password') return;
  const sentinels = topology.nodes
    .filter(hasContainer)
    .filter(({ intended, container }) => intended === 'sentinel' && container.state !== 'paused')
    .map((node) => new Sentinel(monitor, topologyId, node));
  const open = await thoseThat(sentinels, (one) => one.isOpen());
  if (open.length === 0) return;
  const stopped = open.filter((one) => !one.isRunning);
  const running = sentinels.filter((one) => one.isRunning);
  await thoseThat(stopped, (one) => one.closeFile());
  // Those that are closed already may have connections from the others that were made without a login.
  await thoseThat(await thoseThat(running, (one) => one.prepare()), (one) => one.close());

  /** @returns the sentinels for which `act` neither failed nor returned false */
  async function thoseThat(all: Sentinel[], act: (one: Sentinel) => Promise<unknown>): Promise<Sentinel[]> {
    const stillOpen = ({ node }: Sentinel) =>
      warnOf(monitor.log, `${node.name} may still need no login`, isForeseen);
    const succeeds = (one: Sentinel) => act(one).then((result) => result !== false, stillOpen(one));
    const results = await settleAll(all.map(succeeds));
    return all.filter((_, i) => results[i]);
  }
}

/** The lines that {@link sentinelPasswordLines} replace. A sentinel refuses to start with two lines for one user. */
const REPLACED = new RegExp(`^(user (default|${SENTINEL_ADMIN})|sentinel sentinel-(user|pass)) .*\\n?`, 'gm');

class Sentinel {
  constructor(
    private readonly monitor: NodeControl,
    private readonly topologyId: string,
    readonly node: ContainerNode,
  ) {}

  get isRunning(): boolean {
    return this.node.container.state === 'running';
  }

  /** Goes by its file, which has the outcome last, and can be read without waiting for a server that does not reply. */
  async isOpen(): Promise<boolean> {
    const conf = await readFile(await this.monitor.connect(), this.node.container.id, SENTINEL_CONF);
    if (!conf) return false;
    const isGuest = ([name, user]: readonly string[]): boolean => name === 'user' && user === 'default';
    const rules = directivesIn(conf.toString('utf8')).find(isGuest);
    return (rules === undefined || admitsEveryone(rules)) && sentinelsKnowUsers(await this.#server());
  }

  /** Makes it accept and send the login, but takes nothing away yet. */
  async prepare(): Promise<void> {
    const [, admin = [], ...peerLogin] = await this.#commands();
    await (await this.#connection()).runAll([admin, ...peerLogin]);
  }

  /**
   * Restricts the default user. The connections of other sentinels and of Topology Lab that were made without a login
   * would be left without their rights, so they are ended, and made again with it.
   */
  async close(): Promise<void> {
    const connection = await this.#connection();
    await connection.run(['AUTH', SENTINEL_ADMIN, await this.#password()]);
    const stale = parseClientList(String(await connection.run(['CLIENT', 'LIST']))).filter(
      ({ user, name }) =>
        user === 'default' && (/^sentinel-\w+-cmd$/.test(name) || name.startsWith(OWN_CLIENT_NAME)),
    );
    const [guest = []] = await this.#commands();
    const kills = stale.map((client) => ['CLIENT', 'KILL', 'ADDR', addressOf(client)]);
    const commands = [guest, ...kills, ['SENTINEL', 'FLUSHCONFIG']];
    await (await this.#connection()).runAll(commands);
  }

  /** For a stopped sentinel, so that it is closed and can ask for votes whoever starts it. */
  async closeFile(): Promise<void> {
    const lines = asBytes((await this.#lines()).join('\n'));
    const edit = (content: string): string => `${content.replace(REPLACED, '').trimEnd()}\n${lines}\n`;
    await editFile(await this.monitor.connect(), this.node.container.id, SENTINEL_CONF, edit, undefined);
  }

  /** The commands that do what its configuration lines would, in their order. */
  async #commands(): Promise<string[][]> {
    return directivesIn((await this.#lines()).join('\n')).map(([directive, name = '', ...values]) =>
      directive === 'user'
        ? ['ACL', 'SETUSER', name, name === SENTINEL_ADMIN ? 'resetpass' : 'resetkeys', ...values]
        : ['SENTINEL', 'CONFIG', 'SET', name, ...values],
    );
  }

  async #lines(): Promise<string[]> {
    return sentinelPasswordLines(await this.#password(), await this.#server());
  }

  async #server(): Promise<ServerVersion> {
    const engine = await this.monitor.connect();
    return serverVersionOf(engine, await runningImage(engine, this.node.container.id), NEVER);
  }

  async #password(): Promise<string> {
    return existing((await this.monitor.credentials.secretsOf(this.topologyId)).password);
  }

  #connection(): Promise<NodeConnection> {
    return this.monitor.connectionTo(this.node.id);
  }
}
