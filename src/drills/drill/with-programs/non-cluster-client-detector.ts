import type { Application } from '../../../core/application';
import { errorMessage, Failure } from '../../../core/model/failure';
import { parseRefusalCounts } from '../../../core/model/parse/client-list';
import { parseInfo } from '../../../core/model/parse/info';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { userActionTitle } from '../../../core/model/user-actions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';

const POLL_INTERVAL_MS = 500;

/** A cluster client has long followed a redirection after this many polls. */
const POLLS_UNTIL_CERTAIN = 4;

const CLUSTER_CLIENT_ADVICE = text(
  'Use a cluster client, which follows MOVED to the master of each key. {0} has the code for your library.',
  userActionTitle('connectionCode'),
);

/** Notices a starting program that talks to a cluster as if it were one server. */
export class NonClusterClientDetector {
  readonly #detection = new AbortController();
  /** Aborted once it is certain that the program ignores redirections. */
  readonly detectedSignal: AbortSignal = this.#detection.signal;
  #timer: NodeJS.Timeout | undefined;
  #countAtStart = 0;
  #lastCount = 0;
  #consecutivePolls = 0;

  constructor(
    private readonly app: Application,
    private readonly topology: TopologySnapshot,
    private readonly traffic: TrafficLog | undefined,
  ) {}

  /** To be called before the program is started. */
  async start(): Promise<void> {
    if (this.topology.shape !== 'cluster') return;
    this.#countAtStart = await this.#countRedirections();
    this.#timer = setInterval(() => void this.#poll(), POLL_INTERVAL_MS);
  }

  /** The servers' counts do not tell whether a program follows, so they say nothing about one that works. */
  onProgramWorking(): void {
    if (!this.traffic) this.stop();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Why the program has not got going; undefined if it is not because of redirections. */
  async findFailure(command: string): Promise<Failure | undefined> {
    const count = this.#timer ? (await this.#countRedirections()) - this.#countAtStart : 0;
    if (count <= 0) return undefined;
    return new Failure(text('{0} gets MOVED errors from the cluster, and does not follow them', command), {
      next: CLUSTER_CLIENT_ADVICE,
    });
  }

  async #poll(): Promise<void> {
    const count = (await this.#countRedirections()) - this.#countAtStart;
    const isStillRedirected = this.traffic ? count > 0 : count > this.#lastCount;
    this.#consecutivePolls = isStillRedirected ? this.#consecutivePolls + 1 : 0;
    this.#lastCount = count;
    if (this.#timer && this.#consecutivePolls >= POLLS_UNTIL_CERTAIN) this.#detection.abort();
  }

  /** How many redirections were not followed, or without forwarders, how many there were. Never rejects. */
  async #countRedirections(): Promise<number> {
    if (!this.traffic) return this.#countOnServers();
    const { programs, connections } = this.traffic;
    const movedErrors = programs.flatMap(({ refusals }) =>
      [...refusals.values()].filter(({ code }) => code === 'MOVED'),
    );
    const usedNodes = new Set([
      ...[...movedErrors, ...connections].map(({ node }) => node),
      ...programs.flatMap(({ workloads }) => [...workloads.values()].flatMap(({ node }) => node ?? [])),
    ]);
    return usedNodes.size === 1 ? movedErrors.reduce((sum, { times }) => sum + times, 0) : 0;
  }

  async #countOnServers(): Promise<number> {
    const { monitor, log } = this.app;
    const counts = dataNodes(this.topology)
      .filter(observedRole)
      .map(async ({ id, name }) => {
        try {
          const reply = await (await monitor.connectionTo(id)).run(['INFO', 'errorstats']);
          return parseRefusalCounts(parseInfo(String(reply))).get('MOVED') ?? 0;
        } catch (error) {
          // The wait for the program then ends by its own limit.
          log.debug(`redirections of ${name}: ${errorMessage(error)}`);
          return 0;
        }
      });
    return (await Promise.all(counts)).reduce((sum, one) => sum + one, 0);
  }
}
