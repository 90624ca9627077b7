import type { Application } from '../../../core/application';
import { hostPort } from '../../../core/model/connection-info';
import { errorMessage, Failure } from '../../../core/model/failure';
import { refusalCounts } from '../../../core/model/parse/client-list';
import { parseInfo } from '../../../core/model/parse/info';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';

type Variables = Readonly<Record<string, string>>;

const JAVA = /^(?:javaw?|mvnw?|gradlew?)\b/i;
const CONTAINER = /^(?:docker|podman)\b/i;

/** Never the URL itself, which may hold a password. */
function whereToConnect(variables: Variables): Text {
  const { REDIS_HOST = '', REDIS_PORT, REDIS_SENTINELS, REDIS_SENTINEL_MASTER = '' } = variables;
  const address = hostPort({ host: REDIS_HOST, port: Number(REDIS_PORT) });
  if (REDIS_SENTINELS)
    return text(
      'Your program has to ask the sentinels at {0} (REDIS_SENTINELS) for the master {1} (REDIS_SENTINEL_MASTER), which is now at {2} (REDIS_URL).',
      REDIS_SENTINELS,
      REDIS_SENTINEL_MASTER,
      address,
    );
  return variables.REDIS_CLUSTER_NODES
    ? text(
        'Your program has to connect to {0}, or another node in the variable REDIS_CLUSTER_NODES.',
        address,
      )
    : text('Your program has to connect to {0}, the address in the variable REDIS_URL.', address);
}

function whereContainersConnect({ REDIS_CONTAINER_URL }: Variables): Text {
  return REDIS_CONTAINER_URL
    ? text(
        'From a container, the address is {0}: pass it the variable REDIS_CONTAINER_URL.',
        new URL(REDIS_CONTAINER_URL).host,
      )
    : text(
        'A container needs another address, which “redis-topology-lab run --endpoint --endpoint-host 0.0.0.0” puts in REDIS_CONTAINER_URL. Other machines can then connect too, so require a login.',
      );
}

/**
 * Tells a program that has not connected where to do so.
 * @param command its label @param variables those that it was started with
 */
export function connectionHint(command: string, variables: Variables): Text {
  const where = whereToConnect(variables);
  const more = CONTAINER.test(command)
    ? whereContainersConnect(variables)
    : JAVA.test(command) &&
      !variables.SPRING_DATA_REDIS_URL &&
      text('Spring Boot reads other variables, which “redis-topology-lab run --spring” sets.');
  return (more && joinTexts([where, more], ' ')) || where;
}

/** Most programs have connected by then, and the user has not yet waited long. ms */
const HINT_AFTER_MS = 7000;

/** How to help a program that does not connect. */
export interface ConnectionHelp {
  /** What to call it. */
  readonly command: string;
  /** Where it has to connect. Never rejects. */
  hint(): Promise<Text>;
  /** Tells the user something while the drill goes on. */
  warn(what: Text): void;
}

/**
 * Waits for a program to begin its work. If it has not even connected, this says where it should: after a few seconds,
 * and again when the wait fails.
 * @param isConnected never rejects
 * @throws what `waiting` throws; Failure if the command's time runs out
 */
export async function withConnectionHint<T>(
  waiting: Promise<T>,
  { command, hint, warn }: ConnectionHelp,
  isConnected: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<T> {
  let isOver = false;
  const timer = setTimeout(async () => {
    if (await isConnected()) return;
    const where = await hint();
    if (!isOver) warn(text('Still waiting: no connection from {0} has been seen yet. {1}', command, where));
  }, HINT_AFTER_MS);
  try {
    return await waiting.finally(() => {
      isOver = true;
      clearTimeout(timer);
    });
  } catch (error) {
    const isOutOfTime = signal.reason?.name === 'TimeoutError';
    if (!(error instanceof Failure || isOutOfTime) || (await isConnected())) throw error;
    const { what, why, next, remedies } =
      error instanceof Failure ? error : new Failure(text('Time ran out before the drill began'));
    const unseen = text('No connection from {0} was seen. {1}', command, await hint());
    throw new Failure(what, {
      why,
      next: joinTexts([...(next ? [next] : []), unseen], ' '),
      remedies,
      cause: error,
    });
  }
}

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
