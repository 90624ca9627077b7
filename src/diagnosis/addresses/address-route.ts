import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { OwnAddress } from '../../core/model/addresses/addresses';
import type { Place } from '../../core/model/addresses/server-url';
import { ownViews } from '../../core/model/answers/node-answers';
import { hostPort } from '../../core/model/connection-info';
import { errorMessage, Failure } from '../../core/model/failure';
import { parseInfo, serverFacts } from '../../core/model/parse/info';
import type { Login } from '../../core/model/secrets';
import type { Answer } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { isLocked } from '../../core/model/topology';
import { decodeText } from '../../core/model/util/decode-text';
import { following } from '../../core/monitor/polling';
import { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { queryNode } from '../../core/redis/queries/query-node';
import { askOwnAddress } from '../../core/redis/queries/query-own-address';
import type { TlsIdentity } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';
import { type AddressRecord, idsIn, kindOfAnswer, type LiveAnswer } from '../discovery/grouping/sighting';
import type { AddressAccess, AddressEntry } from './address-entry';

/** A balancer that picks one of three servers at random goes unnoticed in one of 81 cases. */
const BALANCER_PROBES = 4;

/** An address that the user named or that a server announced, and the connection to it. */
export class AddressRoute {
  readonly name: string;
  answer: Answer = { kind: 'pending' };
  /** The last answer of a server that belongs to the topology. */
  lastAnswer: LiveAnswer | undefined;
  /** Whether it leads to several servers. Undefined until that has been tried. */
  isShared: boolean | undefined;
  /** The other `host:port` that stand for the server which answers here. */
  aliases: readonly string[] = [];
  askedAt = Number.NEGATIVE_INFINITY;
  target: Target;
  connection: NodeConnection;
  /** Whether there are passwords that it may not be sent. */
  readonly lacksConsent: boolean;
  readonly #logins: readonly Login[];
  readonly #entry: AddressEntry;
  #own: OwnAddress | undefined;
  /** The server, and the state of its link, for which that was asked. */
  #ownFor = '';

  constructor(
    readonly place: Place,
    readonly isSeed: boolean,
    { entry, logins }: AddressAccess,
    /** The `host:port` that a server announced, if another one is dialed in its place. */
    readonly announced: readonly string[] = [],
    isNamed = isSeed,
  ) {
    this.name = hostPort(place);
    const isAllowed = isNamed || entry.allowed === 'all' || entry.allowed.includes(this.name);
    this.lacksConsent = !isAllowed && logins.length > 0;
    this.#logins = isAllowed ? logins : [];
    this.#entry = entry;
    this.target = this.#targetWith(this.#logins[0]);
    this.connection = new NodeConnection(this.target);
  }

  /** The address that the connection reached, as `ip:port`. The other addresses of its name may be other servers. */
  get reached(): string | undefined {
    const ip = this.connection.remoteAddress;
    return ip && `${ip}:${this.place.port}`;
  }

  /** @param masterNames the masters of this topology; a sentinel may monitor others as well */
  sighting(topologyId: string, masterNames: readonly string[]): AddressRecord {
    const { name, place, isSeed, isShared = false, lacksConsent, reached } = this;
    const answer = ownViews(this.answer, masterNames);
    const told = 'server' in answer ? answer : undefined;
    const lastAnswer = told ?? this.lastAnswer;
    const { host: inner, port, isDirect } = this.#own ?? {};
    const own = isShared ? [] : [`${place.host}:${place.port}`];
    return {
      id: name,
      name,
      place,
      port: place.port,
      isSeed,
      isShared,
      lacksConsent,
      answer,
      told,
      lastAnswer,
      own: this.#own,
      kind: lastAnswer ? kindOfAnswer(lastAnswer) : 'data',
      // A server that is silent here may have moved to another address.
      ids: told ? idsIn(told) : [],
      addresses: [
        ...own,
        ...(reached && reached !== name ? [reached] : []),
        ...(told && inner && !isDirect && !isShared ? [`${inner}:${port}`] : []),
        ...this.announced,
        ...this.aliases,
      ],
      locked: isLocked({ answer }),
      before: this.lastAnswer && topologyId,
      together: topologyId,
    };
  }

  /** Whether new connections reach another server than the one that has answered. Never throws. */
  async leadsToOthers(runId: string): Promise<boolean> {
    for (let i = 0; i < BALANCER_PROBES; i++) {
      using connection = new NodeConnection(this.target);
      // A connection that fails shows no other server; if the failure lasts, the next round reports it.
      const info = await connection.run(['INFO', 'server'], timeLimits.reply).catch(() => undefined);
      if (typeof info !== 'string') return false;
      if (serverFacts(parseInfo(info)).runId !== runId) return true;
    }
    return false;
  }

  /** Never throws. */
  async ask(now: () => number): Promise<Answer> {
    const answer = await this.#query(now);
    if (!('server' in answer)) return answer;
    const isLinked =
      answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.link === 'up';
    const state = `${answer.server.runId} ${isLinked}`;
    if (state === this.#ownFor) return answer;
    try {
      const own = await askOwnAddress(this.connection, this.place, isLinked);
      const earlier = this.#ownFor.startsWith(answer.server.runId) ? this.#own?.host : undefined;
      this.#own = { ...own, host: own.host ?? earlier };
      this.#ownFor = state;
      return answer;
    } catch (error) {
      return { kind: 'unreachable', since: now(), reason: 'timeout', cause: errorMessage(error) };
    }
  }

  /** Asks the server, with each login that it may be sent until one is accepted. */
  async #query(now: () => number): Promise<Answer> {
    this.askedAt = now();
    const query = (connection: NodeConnection): Promise<Answer> =>
      queryNode(connection, { kind: 'unknown' }, now, timeLimits.reply);
    const first = following(await query(this.connection), this.answer);
    if (!isLocked({ answer: first })) return first;
    for (const target of [...this.#logins, undefined].map((login) => this.#targetWith(login))) {
      if (target.key === this.target.key) continue;
      const connection = new NodeConnection(target);
      const answer = await query(connection);
      // Sentinels often have no users. On a data node that the user named, a wrong login must not go unnoticed.
      if (answer.kind === 'sentinel' || (answer.kind === 'data' && (target.login || !this.isSeed))) {
        this.connection.close();
        this.target = target;
        this.connection = connection;
        return answer;
      }
      connection.close();
    }
    return first;
  }

  #targetWith(login: Login | undefined): Target {
    const { tls, cacert, cert, key, sni } = this.#entry;
    const given = Object.entries({ cacert, cert, key, sni, user: login?.user }).flatMap(([name, value]) =>
      value ? [`--${name}`, value] : [],
    );
    return {
      clientOptions: [
        '-h',
        this.place.host,
        '-p',
        String(this.place.port),
        ...(tls ? ['--tls'] : []),
        ...given,
      ],
      key: `${this.name} ${login && this.#logins.indexOf(login)}`,
      name: this.name,
      published: this.place,
      isGiven: this.isSeed,
      ...(login && { login: async () => login }),
      ...(this.#entry.tls && { tls: () => identityOf(this.place, this.#entry) }),
    };
  }
}

/** Nodes announce IP addresses, and often share a certificate for the name that the user gave. @throws Failure */
async function identityOf(
  { host }: Place,
  { seeds, cacert, cert, key = cert, sni }: AddressEntry,
): Promise<TlsIdentity> {
  return {
    authority: cacert === undefined ? '' : await readPem(cacert),
    hosts: [...(sni ? [sni] : []), host, ...seeds.map((seed) => seed.host)],
    own: cert && key ? { certificate: await readPem(cert), key: await readPem(key) } : undefined,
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
