import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { ServerLocalAddress } from '../../core/model/addresses/addresses';
import type { ServerAddress } from '../../core/model/addresses/server-url';
import { formatHostPort } from '../../core/model/connection-info';
import { errorMessage, Failure } from '../../core/model/failure';
import { parseInfo, parseServerFacts } from '../../core/model/parse/info';
import { withViewsOfMasters } from '../../core/model/poll-results/poll-results';
import type { Login } from '../../core/model/secrets';
import type { PollResult } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { refusesOurPassword } from '../../core/model/topology';
import { decodeText } from '../../core/model/util/decode-text';
import { mergeWithPreviousPollResult } from '../../core/monitor/polling';
import { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { queryNode } from '../../core/redis/queries/query-node';
import type { TlsIdentity } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';
import {
  type AddressObservation,
  type NodeReply,
  serverIdsIn,
  serverKindOfReply,
} from '../discovery/grouping/server-observation';
import type { AddressEntryWithLogins, WatchedAddressEntry } from './address-entry';
import { queryServerLocalAddress } from './query-local-address';

/** A balancer that picks one of three servers at random goes unnoticed in one of 81 cases. */
const LOAD_BALANCER_PROBE_COUNT = 4;

/** An address that the user named or that a server announced, and the connection to it. */
export class PolledAddress {
  readonly name: string;
  pollResult: PollResult = { kind: 'pending' };
  /** The last poll result of a server that belongs to the topology. */
  lastReply: NodeReply | undefined;
  /** Whether the address leads to several servers. Undefined until that has been probed. */
  leadsToSeveralServers: boolean | undefined;
  /** The other `host:port` that stand for the server which answers here. */
  aliases: readonly string[] = [];
  queriedAt = Number.NEGATIVE_INFINITY;
  target: ServerTarget;
  connection: NodeConnection;
  /** Whether there are passwords that the user has not allowed us to send to this address. */
  readonly lacksPasswordConsent: boolean;
  readonly #logins: readonly Login[];
  readonly #entry: WatchedAddressEntry;
  #serverLocalAddress: ServerLocalAddress | undefined;
  /** The run id and link state for which `#serverLocalAddress` was queried. */
  #localAddressCacheKey = '';

  constructor(
    readonly address: ServerAddress,
    readonly isSeed: boolean,
    { entry, logins }: AddressEntryWithLogins,
    /** The `host:port` that a server announced, if another one is dialed in its place. */
    readonly announcedAddresses: readonly string[] = [],
    isNamedByUser = isSeed,
  ) {
    this.name = formatHostPort(address);
    const maySendPasswords = isNamedByUser || entry.allowed === 'all' || entry.allowed.includes(this.name);
    this.lacksPasswordConsent = !maySendPasswords && logins.length > 0;
    this.#logins = maySendPasswords ? logins : [];
    this.#entry = entry;
    this.target = this.#targetWith(this.#logins[0]);
    this.connection = new NodeConnection(this.target);
  }

  /** The address that the connection reached, as `ip:port`. The other addresses of its name may be other servers. */
  get remoteAddress(): string | undefined {
    const ip = this.connection.remoteAddress;
    return ip && `${ip}:${this.address.port}`;
  }

  /** @param masterNames the masters of this topology; a sentinel may monitor others as well */
  toObservation(topologyId: string, masterNames: readonly string[]): AddressObservation {
    const {
      name,
      address,
      isSeed,
      leadsToSeveralServers: isShared = false,
      lacksPasswordConsent,
      remoteAddress,
    } = this;
    const pollResult = withViewsOfMasters(this.pollResult, masterNames);
    const currentReply = 'server' in pollResult ? pollResult : undefined;
    const lastReply = currentReply ?? this.lastReply;
    const { host: internalHost, port, isDirect } = this.#serverLocalAddress ?? {};
    const dialedAddresses = isShared ? [] : [`${address.host}:${address.port}`];
    return {
      id: name,
      name,
      address,
      port: address.port,
      isSeed,
      isLoadBalanced: isShared,
      lacksPasswordConsent,
      pollResult,
      currentReply,
      lastReply,
      localAddress: this.#serverLocalAddress,
      kind: lastReply ? serverKindOfReply(lastReply) : 'data',
      // A server that is silent here may have moved to another address.
      ids: currentReply ? serverIdsIn(currentReply) : [],
      addresses: [
        ...dialedAddresses,
        ...(remoteAddress && remoteAddress !== name ? [remoteAddress] : []),
        ...(currentReply && internalHost && !isDirect && !isShared ? [`${internalHost}:${port}`] : []),
        ...this.announcedAddresses,
        ...this.aliases,
      ],
      rejectsOurLogin: refusesOurPassword({ pollResult }),
      lastTopologyId: this.lastReply && topologyId,
      explicitGroupKey: topologyId,
    };
  }

  /** Whether new connections reach another server than the one that has answered. Never throws. */
  async probeForOtherServers(runId: string): Promise<boolean> {
    for (let i = 0; i < LOAD_BALANCER_PROBE_COUNT; i++) {
      using connection = new NodeConnection(this.target);
      // A connection that fails shows no other server; if the failure lasts, the next round reports it.
      const info = await connection.run(['INFO', 'server'], timeLimits.reply).catch(() => undefined);
      if (typeof info !== 'string') return false;
      if (parseServerFacts(parseInfo(info)).runId !== runId) return true;
    }
    return false;
  }

  /** Never throws. */
  async query(now: () => number): Promise<PollResult> {
    const pollResult = await this.#queryWithLogins(now);
    if (!('server' in pollResult)) return pollResult;
    const isLinkedReplica =
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      pollResult.replication.linkStatus === 'up';
    const localAddressCacheKey = `${pollResult.server.runId} ${isLinkedReplica}`;
    if (localAddressCacheKey === this.#localAddressCacheKey) return pollResult;
    try {
      const localAddress = await queryServerLocalAddress(this.connection, this.address, isLinkedReplica);
      const previousHost = this.#localAddressCacheKey.startsWith(pollResult.server.runId)
        ? this.#serverLocalAddress?.host
        : undefined;
      this.#serverLocalAddress = { ...localAddress, host: localAddress.host ?? previousHost };
      this.#localAddressCacheKey = localAddressCacheKey;
      return pollResult;
    } catch (error) {
      return { kind: 'unreachable', since: now(), reason: 'timeout', cause: errorMessage(error) };
    }
  }

  /** Asks the server, with each login that it may be sent until one is accepted. */
  async #queryWithLogins(now: () => number): Promise<PollResult> {
    this.queriedAt = now();
    const query = (connection: NodeConnection): Promise<PollResult> =>
      queryNode(connection, { kind: 'unknown' }, now, timeLimits.reply);
    const firstPollResult = mergeWithPreviousPollResult(await query(this.connection), this.pollResult);
    if (!refusesOurPassword({ pollResult: firstPollResult })) return firstPollResult;
    for (const target of [...this.#logins, undefined].map((login) => this.#targetWith(login))) {
      if (target.routesKey === this.target.routesKey) continue;
      const connection = new NodeConnection(target);
      const pollResult = await query(connection);
      // Sentinels often have no users. On a data node that the user named, a wrong login must not go unnoticed.
      if (
        pollResult.kind === 'sentinel' ||
        (pollResult.kind === 'data' && (target.readLogin || !this.isSeed))
      ) {
        this.connection.close();
        this.target = target;
        this.connection = connection;
        return pollResult;
      }
      connection.close();
    }
    return firstPollResult;
  }

  #targetWith(login: Login | undefined): ServerTarget {
    const { tls, cacert, cert, key, sni } = this.#entry;
    const optionArgs = Object.entries({ cacert, cert, key, sni, user: login?.user }).flatMap(
      ([name, value]) => (value ? [`--${name}`, value] : []),
    );
    return {
      redisCliOptions: [
        '-h',
        this.address.host,
        '-p',
        String(this.address.port),
        ...(tls ? ['--tls'] : []),
        ...optionArgs,
      ],
      routesKey: `${this.name} ${login && this.#logins.indexOf(login)}`,
      name: this.name,
      publishedAddress: this.address,
      isUserGivenAddress: this.isSeed,
      ...(login && { readLogin: async () => login }),
      ...(this.#entry.tls && { readTlsIdentity: () => readTlsIdentity(this.address, this.#entry) }),
    };
  }
}

/** Nodes announce IP addresses, and often share a certificate for the name that the user gave. @throws Failure */
async function readTlsIdentity(
  { host }: ServerAddress,
  { seeds, cacert, cert, key = cert, sni }: WatchedAddressEntry,
): Promise<TlsIdentity> {
  return {
    caCertificate: cacert === undefined ? '' : await readPem(cacert),
    acceptedHosts: [...(sni ? [sni] : []), host, ...seeds.map((seed) => seed.host)],
    clientCertificate:
      cert && key ? { certificate: await readPem(cert), key: await readPem(key) } : undefined,
  };
}

/** Many times the size of a system's bundle of all authorities. */
const MAX_PEM_BYTES = 2 ** 24;

async function readPem(path: string): Promise<string> {
  const bytes = await buffer(createReadStream(path, { end: MAX_PEM_BYTES })).catch((error: unknown) => {
    throw new Failure(text('{0} cannot be read', path), { why: errorMessage(error) });
  });
  const content = decodeText(bytes);
  if (bytes.length > MAX_PEM_BYTES || !content.includes('-----BEGIN '))
    throw new Failure(text('{0} is not a PEM file', path));
  return content;
}
