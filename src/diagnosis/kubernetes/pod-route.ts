import { errorMessage } from '../../core/model/failure';
import { shortPodStatus } from '../../core/model/observed/pod-facts';
import type { PeerReport } from '../../core/model/poll-results/peer-reports';
import type { Login } from '../../core/model/secrets';
import type { NotAskedReason, PollResult } from '../../core/model/snapshot';
import { refusesOurPassword } from '../../core/model/topology';
import { mergeWithPreviousPollResult } from '../../core/monitor/polling';
import { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { queryNode } from '../../core/redis/queries/query-node';
import { timeLimits } from '../../core/time-limits';
import type { NodeReply } from '../discovery/grouping/server-observation';
import type { PodServerCandidate } from './candidates';
import type { QueriedPodServer } from './group-pods';
import type { KubeNamespaceClient } from './namespace-client';
import {
  findPodCertificates,
  findPodPasswords,
  type PodCertificates,
  type PodPassword,
  passwordSecretNamesOf,
  type SecretDataByName,
  tlsSecretNamesOf,
} from './secret-sources';

/**
 * Reads as many of the Secrets as possible, and reports why the others could not be read. Undefined without the user's
 * consent.
 */
export type PodSecretsReader =
  | ((
      names: readonly string[],
    ) => Promise<{ secrets: SecretDataByName; changedAt: ReadonlyMap<string, number>; problem?: string }>)
  | undefined;

interface PodCredentials {
  readonly login?: (Login & PodPassword) | undefined;
  readonly tls?: PodCertificates | undefined;
}

/** How long to wait before querying a port again that has rejected our login, or that may not be a server. */
const RETRY_DELAY_MS = 15_000;

const notAskedPollResult = (reason: NotAskedReason, cause: string): PollResult => ({
  kind: 'notAsked',
  reason,
  cause,
});

/** One port of one pod, and the connection to it. A pod that replaces it gets another route. */
export class PolledPodServer implements QueriedPodServer {
  pollResult: PollResult = { kind: 'pending' };
  lastReply: NodeReply | undefined;
  sentinelHellos: readonly PeerReport[] | undefined;
  target: ServerTarget;
  connection: NodeConnection;
  #credentials: PodCredentials = {};
  #userLogin: Login | undefined;
  #nextQueryAt = 0;
  /** Why Kubernetes did not open the last tunnel, which says nothing about the server. */
  #tunnelError: string | undefined;
  #isClosed = false;

  constructor(
    public candidate: PodServerCandidate,
    private readonly client: KubeNamespaceClient,
    private readonly readSecrets: PodSecretsReader,
    private readonly now: () => number,
  ) {
    this.target = this.#targetWith(this.#credentials);
    this.connection = new NodeConnection(this.target);
  }

  get usesTls(): boolean {
    return this.#credentials.tls !== undefined;
  }

  /** Tries a login of the user's before those of the pod. */
  useLogin(login: Login): void {
    this.#userLogin = login;
    this.#nextQueryAt = 0;
  }

  /** Never rejects. */
  async query(): Promise<void> {
    const { pod, isCertainlyServer: isCertain } = this.candidate;
    if (pod.state !== 'running') {
      this.pollResult = mergeWithPreviousPollResult(
        { kind: 'unreachable', since: this.now(), reason: 'refused', cause: shortPodStatus(pod) },
        this.pollResult,
      );
      this.#nextQueryAt = 0;
      return;
    }
    if (this.now() < this.#nextQueryAt) return;
    this.#tunnelError = undefined;
    const pollResult = await this.#retryWithCredentials(
      mergeWithPreviousPollResult(await this.#queryOver(this.connection), this.pollResult),
    );
    // A pod that is being deleted is gone before the list says so.
    const isTunnelProblem = this.#tunnelError && !pod.isTerminating && !/not found/.test(this.#tunnelError);
    this.pollResult =
      pollResult.kind === 'unreachable' && isTunnelProblem
        ? notAskedPollResult('outOfReach', this.#tunnelError ?? '')
        : pollResult;
    if ('server' in pollResult) this.lastReply = pollResult;
    else if (this.pollResult.kind === 'notAsked' || !(isCertain || this.lastReply))
      this.#nextQueryAt = this.now() + RETRY_DELAY_MS;
  }

  close(): void {
    this.#isClosed = true;
    this.connection.close();
    this.client.stopPortForward(this.candidate.pod, this.candidate.port);
  }

  #queryOver(connection: NodeConnection): Promise<PollResult> {
    return queryNode(connection, { kind: 'unknown' }, this.now, timeLimits.reply);
  }

  /** Retries a refused query with credentials: first the certificates of the pod, then each of its passwords. */
  async #retryWithCredentials(firstPollResult: PollResult): Promise<PollResult> {
    const { apiPod, container } = this.candidate;
    let pollResult = firstPollResult;
    if (pollResult.kind !== 'unreachable' || this.#tunnelError) return pollResult;
    const tlsSecretNames = tlsSecretNamesOf(apiPod, container);
    // A TLS server hangs up on a plain command.
    const mayNeedTls = pollResult.reason === 'trust' || (pollResult.reason === 'route' && !this.lastReply);
    if (mayNeedTls && tlsSecretNames.length > 0) {
      if (!this.readSecrets) return notAskedPollResult('noConsent', 'it seems to require TLS');
      const { secrets, problem = 'its Secrets have no certificate' } = await this.readSecrets(tlsSecretNames);
      const tls = findPodCertificates(apiPod, container, secrets);
      if (!tls) return notAskedPollResult('untrusted', problem);
      // The pod's certificate may not be valid for client authentication, so we also try without a client certificate.
      pollResult = await this.#tryCredentials([
        { tls },
        { tls: { ...tls, clientCertificate: undefined, redisCliOptions: tls.redisCliOptions.slice(0, 3) } },
      ]);
      if (pollResult.kind === 'unreachable' && pollResult.reason === 'trust')
        return notAskedPollResult('untrusted', pollResult.cause);
    }
    if (pollResult.kind !== 'unreachable' || !refusesOurPassword({ pollResult })) return pollResult;
    const secretsResult = await this.readSecrets?.(passwordSecretNamesOf(apiPod, container));
    const logins = [
      ...(this.#userLogin ? [this.#userLogin] : []),
      ...(secretsResult ? findPodPasswords(apiPod, container, secretsResult.secrets) : []),
    ];
    if (logins.length === 0)
      return notAskedPollResult(
        secretsResult ? 'noLogin' : 'noConsent',
        secretsResult?.problem ?? pollResult.cause,
      );
    const { tls } = this.#credentials;
    pollResult = await this.#tryCredentials(logins.map((login) => ({ tls, login })));
    if (pollResult.kind !== 'unreachable' || !refusesOurPassword({ pollResult })) return pollResult;
    const { startedAt = Number.POSITIVE_INFINITY } = this.candidate.pod;
    const changedSecret = [...(secretsResult?.changedAt ?? [])].find(
      ([, changedAt]) => changedAt > startedAt,
    )?.[0];
    return {
      kind: 'notAsked',
      reason: 'noLogin',
      cause: secretsResult?.problem ?? pollResult.cause,
      changedSecret,
    };
  }

  /** Keeps the first credentials that get further than the present ones. @returns their answer, or the last refusal */
  async #tryCredentials(candidates: readonly PodCredentials[]): Promise<PollResult> {
    let pollResult: PollResult = this.pollResult;
    for (const credentials of candidates) {
      const target = this.#targetWith(credentials);
      const connection = new NodeConnection(target);
      pollResult = await this.#queryOver(connection);
      const gotFurther = 'server' in pollResult || (!credentials.login && refusesOurPassword({ pollResult }));
      (gotFurther && !this.#isClosed ? this.connection : connection).close();
      if (!gotFurther) continue;
      this.#credentials = credentials;
      this.target = target;
      this.connection = connection;
      break;
    }
    return pollResult;
  }

  #targetWith({ login, tls }: PodCredentials): ServerTarget {
    const { name, pod, port } = this.candidate;
    return {
      routesKey: `${pod.uid} ${port}`,
      name,
      redisCliOptions: [
        '-p',
        String(port),
        ...(tls?.redisCliOptions ?? []),
        ...(login?.user ? ['--user', login.user] : []),
      ],
      passwordInPod: login?.shellWordInPod,
      openTunnel: () =>
        this.client.connect(pod, port).catch((error: unknown) => {
          this.#tunnelError = errorMessage(error);
          throw error;
        }),
      ...(login && { readLogin: async () => login }),
      ...(tls && { readTlsIdentity: async () => tls }),
    };
  }
}
