import type { Application } from '../../../core/application';
import { errorMessage, Failure } from '../../../core/model/failure';
import { refusalCounts } from '../../../core/model/parse/client-list';
import { parseInfo } from '../../../core/model/parse/info';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';

const EVERY_MS = 500;

/** A cluster client has long followed a redirection after this many looks. */
const LOOKS = 4;

const NEEDS_CLUSTER_CLIENT = text(
  'Use a cluster client, which follows MOVED to the master of each key. {0} has the code for your library.',
  userAction('connectionCode'),
);

/** Notices a starting program that talks to a cluster as if it were one server. */
export class PlainClientWatch {
  readonly #seen = new AbortController();
  /** Aborted once that is certain. */
  readonly seen: AbortSignal = this.#seen.signal;
  #timer: NodeJS.Timeout | undefined;
  #before = 0;
  #last = 0;
  #looks = 0;

  constructor(
    private readonly app: Application,
    private readonly topology: TopologySnapshot,
    private readonly traffic: TrafficLog | undefined,
  ) {}

  /** To be called before the program is started. */
  async start(): Promise<void> {
    if (this.topology.shape !== 'cluster') return;
    this.#before = await this.#count();
    this.#timer = setInterval(() => void this.#look(), EVERY_MS);
  }

  /** The servers' counts do not tell whether a program follows, so they say nothing about one that works. */
  noteWorking(): void {
    if (!this.traffic) this.stop();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Why the program has not got going; undefined if it is not because of redirections. */
  async failure(command: string): Promise<Failure | undefined> {
    const count = this.#timer ? (await this.#count()) - this.#before : 0;
    if (count <= 0) return undefined;
    return new Failure(text('{0} gets MOVED errors from the cluster, and does not follow them', command), {
      next: NEEDS_CLUSTER_CLIENT,
    });
  }

  async #look(): Promise<void> {
    const count = (await this.#count()) - this.#before;
    const goesOn = this.traffic ? count > 0 : count > this.#last;
    this.#looks = goesOn ? this.#looks + 1 : 0;
    this.#last = count;
    if (this.#timer && this.#looks >= LOOKS) this.#seen.abort();
  }

  /** How many redirections were not followed, or without forwarders, how many there were. Never rejects. */
  async #count(): Promise<number> {
    if (!this.traffic) return this.#countOnServers();
    const { programs, connections } = this.traffic;
    const moved = programs.flatMap(({ refusals }) =>
      [...refusals.values()].filter(({ code }) => code === 'MOVED'),
    );
    const used = new Set([
      ...[...moved, ...connections].map(({ node }) => node),
      ...programs.flatMap(({ workloads }) => [...workloads.values()].flatMap(({ node }) => node ?? [])),
    ]);
    return used.size === 1 ? moved.reduce((sum, { times }) => sum + times, 0) : 0;
  }

  async #countOnServers(): Promise<number> {
    const { monitor, log } = this.app;
    const counts = dataNodes(this.topology)
      .filter(observedRole)
      .map(async ({ id, name }) => {
        try {
          const reply = await (await monitor.connectionTo(id)).run(['INFO', 'errorstats']);
          return refusalCounts(parseInfo(String(reply))).get('MOVED') ?? 0;
        } catch (error) {
          // The wait for the program then ends by its own limit.
          log.debug(`redirections of ${name}: ${errorMessage(error)}`);
          return 0;
        }
      });
    return (await Promise.all(counts)).reduce((sum, one) => sum + one, 0);
  }
}
