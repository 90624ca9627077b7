import { formatHostPort } from '../../../core/model/connection-info';
import { Failure } from '../../../core/model/failure';
import { joinTexts, type Text, text } from '../../../core/model/text';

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
export function describeWhereToConnect(command: string, variables: EnvVariables): Text {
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
export interface ProgramConnectionHelp {
  /** The program's label. */
  readonly command: string;
  /** Says where the program has to connect. Never rejects. */
  getConnectionHint(): Promise<Text>;
  /** Tells the user something while the drill goes on. */
  warn(what: Text): void;
}

/**
 * Waits for a program to begin its work. If it has not even connected, this says where it should: after a few seconds,
 * and again when the wait fails.
 * @param isConnected never rejects
 * @throws what `firstCommandsPromise` throws; Failure if the command's time runs out
 */
export async function withConnectionHint<T>(
  firstCommandsPromise: Promise<T>,
  { command, getConnectionHint, warn }: ProgramConnectionHelp,
  isConnected: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<T> {
  let isOver = false;
  const timer = setTimeout(async () => {
    if (await isConnected()) return;
    const addressHint = await getConnectionHint();
    if (!isOver)
      warn(text('Still waiting: no connection from {0} has been seen yet. {1}', command, addressHint));
  }, HINT_DELAY_MS);
  try {
    return await firstCommandsPromise.finally(() => {
      isOver = true;
      clearTimeout(timer);
    });
  } catch (error) {
    const isOutOfTime = signal.reason?.name === 'TimeoutError';
    if (!(error instanceof Failure || isOutOfTime) || (await isConnected())) throw error;
    const { what, why, next, remedies } =
      error instanceof Failure ? error : new Failure(text('Time ran out before the drill began'));
    const noConnectionHint = text('No connection from {0} was seen. {1}', command, await getConnectionHint());
    throw new Failure(what, {
      why,
      next: joinTexts([...(next ? [next] : []), noConnectionHint], ' '),
      remedies,
      cause: error,
    });
  }
}
