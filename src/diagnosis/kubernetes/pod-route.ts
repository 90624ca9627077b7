import type { PeerReport } from '../../core/model/answers/peer-reports';
import { errorMessage } from '../../core/model/failure';
import { shortStatus } from '../../core/model/observed/pod-facts';
import type { Login } from '../../core/model/secrets';
import type { Answer, NotAskedReason } from '../../core/model/snapshot';
import { isLocked } from '../../core/model/topology';
import { following } from '../../core/monitor/polling';
import { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { queryNode } from '../../core/redis/queries/query-node';
import { timeLimits } from '../../core/time-limits';
import type { LiveAnswer } from '../discovery/grouping/sighting';
import type { Candidate } from './candidates';
import type { AskedPod } from './group-pods';
import type { NamespaceClient } from './namespace-client';
import {
  certificateSecrets,
  certificatesIn,
  type PodCertificates,
  type PodPassword,
  passwordSecrets,
  passwordsIn,
  type Secrets,
} from './secret-sources';

/** Reads those of the Secrets that it can, and says why not the others. Undefined without the user's consent. */
export type ReadSecrets =
  | ((
      names: readonly string[],
    ) => Promise<{ secrets: Secrets; changedAt: ReadonlyMap<string, number>; problem?: string }>)
  | undefined;

interface Way {
  readonly login?: (Login & PodPassword) | undefined;
  readonly tls?: PodCertificates | undefined;
}

/** How long to leave a server alone that has not let us in, or that may be none. ms */
const RETRY_MS = 15_000;

const notAsked = (reason: NotAskedReason, cause: string): Answer => ({ kind: 'notAsked', reason, cause });

/** One port of one pod, and the connection to it. A pod that replaces it gets another route. */
export class PodRoute implements AskedPod {
  answer: Answer = { kind: 'pending' };
  lastAnswer: LiveAnswer | undefined;
  greetings: readonly PeerReport[] | undefined;
  target: Target;
  connection: NodeConnection;
  #way: Way = {};
  #given: Login | undefined;
  #restsUntil = 0;
  /** Why Kubernetes did not open the last tunnel, which says nothing about the server. */
  #noTunnel: string | undefined;
  #isClosed = false;

  constructor(
    public candidate: Candidate,
    private readonly client: NamespaceClient,
    private readonly readSecrets: ReadSecrets,
    private readonly now: () => number,
  ) {
    this.target = this.#targetBy(this.#way);
    this.connection = new NodeConnection(this.target);
  }

  get usesTls(): boolean {
    return this.#way.tls !== undefined;
  }

  /** Tries a login of the user's before those of the pod. */
  offer(login: Login): void {
    this.#given = login;
    this.#restsUntil = 0;
  }

  /** Never rejects. */
  async ask(): Promise<void> {
    const { pod, isCertain } = this.candidate;
    if (pod.state !== 'running') {
      this.answer = following(
        { kind: 'unreachable', since: this.now(), reason: 'refused', cause: shortStatus(pod) },
        this.answer,
      );
      this.#restsUntil = 0;
      return;
    }
    if (this.now() < this.#restsUntil) return;
    this.#noTunnel = undefined;
    const answer = await this.#enter(following(await this.#query(this.connection), this.answer));
    // A pod that is being deleted is gone before the list says so.
    const isOurs = this.#noTunnel && !pod.isTerminating && !/not found/.test(this.#noTunnel);
    this.answer =
      answer.kind === 'unreachable' && isOurs ? notAsked('outOfReach', this.#noTunnel ?? '') : answer;
    if ('server' in answer) this.lastAnswer = answer;
    else if (this.answer.kind === 'notAsked' || !(isCertain || this.lastAnswer))
      this.#restsUntil = this.now() + RETRY_MS;
  }

  close(): void {
    this.#isClosed = true;
    this.connection.close();
    this.client.release(this.candidate.pod, this.candidate.port);
  }

  #query(connection: NodeConnection): Promise<Answer> {
    return queryNode(connection, { kind: 'unknown' }, this.now, timeLimits.reply);
  }

  /** Adds what a refusal calls for: first the certificates of the pod, then each of its passwords. */
  async #enter(first: Answer): Promise<Answer> {
    const { object, container } = this.candidate;
    let answer = first;
    if (answer.kind !== 'unreachable' || this.#noTunnel) return answer;
    const certified = certificateSecrets(object, container);
    // A TLS server hangs up on a plain command.
    const mayNeedTls = answer.reason === 'trust' || (answer.reason === 'route' && !this.lastAnswer);
    if (mayNeedTls && certified.length > 0) {
      if (!this.readSecrets) return notAsked('noConsent', 'it seems to require TLS');
      const { secrets, problem = 'its Secrets have no certificate' } = await this.readSecrets(certified);
      const tls = certificatesIn(object, container, secrets);
      if (!tls) return notAsked('untrusted', problem);
      // The pod's certificate may not be valid for client authentication, so we also try without a client certificate.
      answer = await this.#tryWays([
        { tls },
        { tls: { ...tls, own: undefined, options: tls.options.slice(0, 3) } },
      ]);
      if (answer.kind === 'unreachable' && answer.reason === 'trust')
        return notAsked('untrusted', answer.cause);
    }
    if (answer.kind !== 'unreachable' || !isLocked({ answer })) return answer;
    const read = await this.readSecrets?.(passwordSecrets(object, container));
    const logins = [
      ...(this.#given ? [this.#given] : []),
      ...(read ? passwordsIn(object, container, read.secrets) : []),
    ];
    if (logins.length === 0) return notAsked(read ? 'noLogin' : 'noConsent', read?.problem ?? answer.cause);
    const { tls } = this.#way;
    answer = await this.#tryWays(logins.map((login) => ({ tls, login })));
    if (answer.kind !== 'unreachable' || !isLocked({ answer })) return answer;
    const { startedAt = Number.POSITIVE_INFINITY } = this.candidate.pod;
    const changedSecret = [...(read?.changedAt ?? [])].find(([, at]) => at > startedAt)?.[0];
    return { kind: 'notAsked', reason: 'noLogin', cause: read?.problem ?? answer.cause, changedSecret };
  }

  /** Keeps the first way that gets further than the present one. @returns its answer, or the last refusal */
  async #tryWays(ways: readonly Way[]): Promise<Answer> {
    let answer: Answer = this.answer;
    for (const way of ways) {
      const target = this.#targetBy(way);
      const connection = new NodeConnection(target);
      answer = await this.#query(connection);
      const isBetter = 'server' in answer || (!way.login && isLocked({ answer }));
      (isBetter && !this.#isClosed ? this.connection : connection).close();
      if (!isBetter) continue;
      this.#way = way;
      this.target = target;
      this.connection = connection;
      break;
    }
    return answer;
  }

  #targetBy({ login, tls }: Way): Target {
    const { name, pod, port } = this.candidate;
    return {
      key: `${pod.uid} ${port}`,
      name,
      clientOptions: [
        '-p',
        String(port),
        ...(tls?.options ?? []),
        ...(login?.user ? ['--user', login.user] : []),
      ],
      passwordInPod: login?.inPod,
      tunnel: () =>
        this.client.connect(pod, port).catch((error: unknown) => {
          this.#noTunnel = errorMessage(error);
          throw error;
        }),
      ...(login && { login: async () => login }),
      ...(tls && { tls: async () => tls }),
    };
  }
}
