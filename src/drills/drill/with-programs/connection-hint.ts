import type { Application } from '../../../core/application';
import { formatHostPort } from '../../../core/model/connection-info';
import { errorMessage, Failure } from '../../../core/model/failure';
import { refusalCounts } from '../../../core/model/parse/client-list';
import { parseInfo } from '../../../core/model/parse/info';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';

type EnvVariables = Readonly<Record<string, string>>;

const JAVA_COMMAND_PATTERN = /^(?:javaw?|mvnw?|gradlew?)\b/i;
const CONTAINER_COMMAND_PATTERN = /^(?:docker|podman)\b/i;

/** The text never has the URL itself, which may hold a password. */
function describeAddress(variables: EnvVariables): Text {
  const { REDIS_HOST = '', REDIS_PORT, REDIS_SENTINELS, REDIS_SENTINEL_MASTER = '' } = variables;
  const address = formatHostPort({ host: REDIS_HOST, port: Number(REDIS_PORT) });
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

function describeContainerAddress({ REDIS_CONTAINER_URL }: EnvVariables): Text {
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
 * Says where a program that has not connected should do so.
 * @param command the program's label
 * @param variables the variables that it was started with
 */
export function connectionHint(command: string, variables: EnvVariables): Text {
  const addressHint = describeAddress(variables);
  const extraHint = CONTAINER_COMMAND_PATTERN.test(command)
    ? describeContainerAddress(variables)
    : JAVA_COMMAND_PATTERN.test(command) &&
      !variables.SPRING_DATA_REDIS_URL &&
      text('Spring Boot reads other variables, which “redis-topology-lab run --spring” sets.');
  return (extraHint && joinTexts([addressHint, extraHint], ' ')) || addressHint;
}

/** Most programs have connected by then, and the user has not yet waited long. */
const HINT_DELAY_MS = 7000;

/** How to help a program that does not connect. */
export interface ConnectionHelp {
  /** The program's label. */
  readonly command: string;
  /** Says where the program has to connect. Never rejects. */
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
    const addressHint = await hint();
    if (!isOver)
      warn(text('Still waiting: no connection from {0} has been seen yet. {1}', command, addressHint));
  }, HINT_DELAY_MS);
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
    const noConnectionHint = text('No connection from {0} was seen. {1}', command, await hint());
    throw new Failure(what, {
      why,
      next: joinTexts([...(next ? [next] : []), noConnectionHint], ' '),
      remedies,
      cause: error,
    });
  }
}

const POLL_INTERVAL_MS = 500;

/** A cluster client has long followed a redirection after this many polls. */
const POLLS_UNTIL_CERTAIN = 4;

const CLUSTER_CLIENT_ADVICE = text(
  'Use a cluster client, which follows MOVED to the master of each key. {0} has the code for your library.',
  userAction('connectionCode'),
);

/** Notices a starting program that talks to a cluster as if it were one server. */
export class NonClusterClientDetector {
  readonly #detection = new AbortController();
  /** Aborted once it is certain that the program ignores redirections. */
  readonly detected: AbortSignal = this.#detection.signal;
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
  noteWorking(): void {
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
