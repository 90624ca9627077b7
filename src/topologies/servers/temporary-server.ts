import { randomInt } from 'node:crypto';
import {
  type HelperContainer,
  type HelperContainerOptions,
  startHelperContainer,
} from '../../core/docker/containers/helper-container';
import { readExitReport } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { errorMessage, Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { buildServerTarget } from '../../core/monitor/server-target';
import { NodeConnection } from '../../core/redis/connection';
import { hasLoggedFatalError } from '../nodes/load-failure';
import { ConditionNotMet, waitUntil } from '../nodes/wait';

/** Loading several gigabytes takes a while. */
export const DATA_LOAD_TIMEOUT_MS = 600_000;

/** Until a server has logged this, whoever answers on its port may be another one, with other data. */
const READY_PATTERN = /ready to accept connections|Sentinel ID is/i;

/** On the built-in engine, all containers share this machine's ports. */
const PORT_TAKEN_PATTERN = /address already in use/i;

interface TemporaryServerOptions extends Omit<HelperContainerOptions, 'script' | 'name'> {
  readonly name: string;
  /** Shell commands: what has to succeed first, and the server itself. */
  readonly setupScript: string;
  readonly command: string;
  readonly waitMessage: Text;
  /** Puts the server's files into its container. */
  copyFilesInto(containerId: string, port: number): Promise<void>;
  readLogin(): Promise<Login | undefined>;
  /** Explains why it exited or gave up instead of starting. */
  startFailureFrom(output: string): Failure;
}

/** A server without a network, reached through the engine. It ends when our process does. */
export interface TemporaryServer extends Pick<HelperContainer, 'output' | 'hasExited'> {
  readonly name: string;
  readonly connection: NodeConnection;
  readonly containerId: string;
  stopAndRemove(): Promise<void>;
}

/** Returns when the server has loaded its data. @throws Failure, Cancelled; nothing is left behind then */
export async function startTemporaryServer(
  engine: Engine,
  options: TemporaryServerOptions,
  signal: AbortSignal,
): Promise<TemporaryServer> {
  const {
    name,
    setupScript: setup,
    command,
    waitMessage,
    copyFilesInto: fill,
    readLogin: login,
    startFailureFrom: failure,
    ...attachOptions
  } = options;
  // The shell turns into the server; a process beside it stops the server when the input closes.
  const script = `${setup} || exit; exec 3<&0; (cat <&3 >/dev/null; kill -TERM $$ 2>/dev/null) & exec ${command}`;
  for (let attemptsLeft = 30; ; attemptsLeft--) {
    const port = randomInt(10_000, 22_000);
    const helper = await startHelperContainer(
      engine,
      { ...attachOptions, script },
      (id) => fill(id, port),
      signal,
    );
    const container = { id: helper.id, ip: undefined, publishedPort: undefined };
    const connection = new NodeConnection(buildServerTarget(engine, { name, port, container }, login));
    const stopAndRemove = async (): Promise<void> => {
      connection.close();
      await helper.release();
    };
    const hasEnded = (): boolean => helper.hasExited() || hasLoggedFatalError(helper.output());
    let hasFailed = false;
    const isReady = async (): Promise<true | ConditionNotMet> => {
      if (hasFailed || helper.hasExited()) throw failure(helper.output());
      // The failure is thrown in the next poll, because the cause follows the first line of a crash report.
      hasFailed = hasEnded();
      return READY_PATTERN.test(helper.output()) || new ConditionNotMet(`${name}: still loading`);
    };
    try {
      await waitUntil(waitMessage, isReady, { signal, timeoutMs: DATA_LOAD_TIMEOUT_MS, pollIntervalMs: 50 });
      return { ...helper, name, connection, containerId: helper.id, hasExited: hasEnded, stopAndRemove };
    } catch (error) {
      await stopAndRemove();
      if (attemptsLeft === 0 || !PORT_TAKEN_PATTERN.test(helper.output())) throw error;
    }
  }
}

/** A server responds while it loads its data, and may still exit over it. */
export async function waitUntilLoaded(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  containerId: string,
): Promise<void> {
  const hasLoaded = async (): Promise<true | ConditionNotMet> => {
    const exitReport = await readExitReport(await monitor.connect(), containerId);
    if (exitReport !== undefined)
      throw new Failure(text('{0}: its server exited', node.name), { why: exitReport });
    return (await monitor.connectionTo(node.id)).run(['INFO']).then(
      (info) => parseInfo(String(info)).get('loading') !== '1' || new ConditionNotMet('loading:1'),
      (error: unknown) => new ConditionNotMet(errorMessage(error)),
    );
  };
  await waitUntil(text('{0} is loading its data', node.name), hasLoaded, {
    signal: NEVER_ABORTED,
    timeoutMs: DATA_LOAD_TIMEOUT_MS,
    pollIntervalMs: 50,
  });
}
