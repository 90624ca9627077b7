import { LABEL } from '../../../src/core/stored/labels';
import { docker } from '../../fixtures/docker-command';
import { nextPorts } from '../../lab/port-blocks';
import { uniqueName } from '../../lab/run-record';
import type { Connections } from '../sequences/connections';
import type { Programs } from '../sequences/programs';
import type { Role, Setup } from './plan-partition';

/** Short, so that an election costs little, but long enough for a machine that runs several rounds. In ms. */
const NOTICED_MS = 1500;

/** After a split vote, the sentinels wait twice as long. In ms. */
const FAILOVER_TIMEOUT_MS = 3000;

export interface Node {
  /** Also that of its container. */
  readonly name: string;
  readonly port: number;
}

/** Creates and removes the topology of a sequence, and knows its nodes. */
export class Topology {
  readonly name = uniqueName('t-cut');
  readonly #block = nextPorts();
  #id = '';
  /** The data nodes of the first shard, beginning with its first master. */
  shard: readonly Node[] = [];
  sentinels: readonly Node[] = [];
  /** The other nodes of a cluster, beginning with a master. */
  #others: readonly Node[] = [];

  constructor(
    private readonly setup: Setup,
    private readonly programs: Programs,
  ) {}

  get all(): Node[] {
    return [...this.shard, ...this.sentinels, ...this.#others];
  }

  node(role: Role): Node {
    const [master, replica, secondReplica] = this.shard;
    const [sentinel, secondSentinel] = this.sentinels;
    const node = {
      master,
      replica,
      'second replica': secondReplica,
      sentinel,
      'second sentinel': secondSentinel,
      voter: this.#others[0],
    }[role];
    if (!node) throw new Error(`there is no ${role}`);
    return node;
  }

  async create(): Promise<void> {
    const { shape, image, cut, replicas, sentinels, persistence } = this.setup;
    const { firstPort, firstSentinelPort } = this.#block;
    const ofShape = {
      replication: {},
      sentinel: {
        sentinels,
        quorum: Math.floor(sentinels / 2) + 1,
        firstSentinelPort,
        downAfterMs: NOTICED_MS,
        failoverTimeoutMs: FAILOVER_TIMEOUT_MS,
        clients: cut === 'bind' ? 'host' : 'containers',
      },
      cluster: { nodeTimeoutMs: NOTICED_MS },
    }[shape];
    const settings = Object.entries({ ...ofShape, persistence }).flatMap(([field, value]) => [
      '--set',
      `${field}=${value}`,
    ]);
    const place = ['--port', `${firstPort}`, '--replicas', `${replicas}`];
    await this.programs.succeed('up', this.name, '--shape', shape, '--image', image, ...place, ...settings);
    const dataNodes = Array.from({ length: (shape === 'cluster' ? 3 : 1) * (1 + replicas) }, (_, i) => ({
      name: `${this.name}-${firstPort + i}`,
      port: firstPort + i,
    }));
    this.shard = dataNodes.slice(0, 1 + replicas);
    this.#others = dataNodes.slice(1 + replicas);
    this.sentinels = Array.from({ length: sentinels }, (_, i) => ({
      name: `${this.name}-sentinel-${i + 1}`,
      port: firstSentinelPort + i,
    }));
    const format = `{{index .Config.Labels "${LABEL.topology}"}}`;
    this.#id = await this.programs.docker('inspect', '-f', format, this.node('master').name);
  }

  /** The nodes of the shard that reply, and say that they are masters. */
  async masters(connections: Connections): Promise<Node[]> {
    const roles = await Promise.allSettled(this.shard.map(({ port }) => connections.send(port, 'ROLE')));
    return this.shard.filter((_, i) => {
      const role = roles[i];
      return role?.status === 'fulfilled' && (role.value as unknown[])[0] === 'master';
    });
  }

  /** The port of the master according to each sentinel. @throws Error if one does not reply */
  namedPorts(connections: Connections): Promise<number[]> {
    const ask = async ({ port }: Node): Promise<number> =>
      Number(
        ((await connections.send(port, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', this.name)) as string[])[1],
      );
    return Promise.all(this.sentinels.map(ask));
  }

  async stopped(): Promise<Node[]> {
    const names = await this.#list('ps', '--format', '{{.Names}}');
    return this.all.filter(({ name }) => !names.includes(name));
  }

  /**
   * Does to this topology what `docker volume prune --all` does to all of them. Backups stay, because whoever prunes those
   * has ordered their loss.
   */
  async prune(): Promise<number> {
    const unused = (await this.#volumes('-f', 'dangling=true')).filter(({ isBackup }) => !isBackup);
    if (unused.length > 0)
      await this.programs.docker('volume', 'rm', '-f', ...unused.map(({ name }) => name));
    return unused.length;
  }

  /** It does not use `down`, which takes longer and is not what is tested. */
  async remove(): Promise<void> {
    const { programs } = this;
    const volumes = (await this.#volumes()).map(({ name }) => name);
    // A killed command may have left a helper container that has only a backup's volume to show whose it is.
    const mounting = volumes.flatMap((name) => ['-f', `volume=${name}`]);
    const helpers = mounting.length > 0 ? (await programs.docker('ps', '-aq', ...mounting)).split('\n') : [];
    const containers = [...new Set([...(await this.#list('ps', '-aq')), ...helpers])].filter(Boolean);
    if (containers.length > 0) await docker('rm', '-fv', ...containers);
    if (volumes.length > 0) await programs.docker('volume', 'rm', '-f', ...volumes);
    for (const network of await this.#list('network', 'ls', '-q'))
      await programs.docker('network', 'rm', network);
  }

  async #list(...command: string[]): Promise<string[]> {
    const listed = await this.programs.docker(...command, '-f', `label=${LABEL.name}=${this.name}`);
    return listed.split('\n').filter(Boolean);
  }

  async #volumes(...filter: string[]): Promise<{ name: string; isBackup: boolean }[]> {
    const lines = await this.programs.docker('volume', 'ls', ...filter, '--format', '{{.Name}} {{.Labels}}');
    const isOwn = (line: string): boolean =>
      new RegExp(`=${this.name}(,|$)`).test(line) || (this.#id !== '' && line.includes(this.#id));
    return lines
      .split('\n')
      .filter(isOwn)
      .map((line) => ({ name: line.split(' ')[0] ?? '', isBackup: line.includes(`${LABEL.saved}=`) }));
  }
}
