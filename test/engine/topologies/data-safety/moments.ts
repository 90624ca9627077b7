import { AsyncLocalStorage } from 'node:async_hooks';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { render, type TextArg } from '../../../../src/core/model/text';
import { NodeConnection } from '../../../../src/core/redis/connection';

/**
 * Moments at which an operation reports a step, by the step's key in the translation bundles. If one is reworded,
 * test/unit/project/runner/moments.test.ts says so, and only this table changes.
 */
export const STEPS = {
  'as the restart begins': 'Restarting {0}, which may save its data first',
  'as it is started': 'Starting {0}',
  'before a replica takes over': '{0} keeps no data on disk, so a replica is promoted to master first',
  'before a replica with more data takes over':
    '{0} has lost data that its replicas still have, so {1} is promoted to master first',
  'once the replica has caught up': '{0} has received everything that {1} acknowledged',
  'once the replica is master': '{0} is master',
  'as the failover begins': 'Failing over from {0} to {1}',
  'as the promotion begins': 'Promoting {0}',
  'as it is stopped': 'Stopping {0}',
  'as its container is deleted': 'Removing {0}',
  'as its container is replaced': 'The container of {0} is recreated with its data',
  'as it is killed': 'Killing {0}',
  'as the drill starts it again': 'Starting {0} again',
  'as the data is flushed': 'Deleting the current data',
  'as the cleanup begins': 'Cleaning up',
  'as the slots are assigned': '{0} serves slots {1}',
  'as the replica is connected': '{0} follows {1}',
} as const;

/** Moments within a step: when the reply arrives to the so-manyth command of a kind. They hold at any speed. */
const COMMANDS = {
  'while keys move': [/^MIGRATE /, 20],
  'as slots are opened': [/^CLUSTER SETSLOT \d+ IMPORTING/, 2],
  // The first batch is a single slot.
  'while slots move': [/^CLUSTER (MIGRATESLOTS|MIGRATION IMPORT) /, 2],
} as const;

export type Moment = keyof typeof STEPS | keyof typeof COMMANDS;

const isStep = (moment: Moment): moment is keyof typeof STEPS => moment in STEPS;

/** A repair reports its steps inside another text. */
const hasKey = (text: TextArg, key: string): boolean =>
  typeof text === 'object' && (text.key === key || text.args.some((arg) => hasKey(arg, key)));

type Command = readonly (string | Buffer)[];

/** Acts run side by side, and each is told only of its own commands. */
const onReply = new AsyncLocalStorage<(commands: readonly Command[]) => Promise<void>>();
let isListening = false;

function listenToReplies(): void {
  if (isListening) return;
  isListening = true;
  for (const name of ['runAllSettled', 'runAllSettledAsBytes'] as const) {
    const send: (commands: readonly string[][], timeoutMs?: number) => Promise<unknown> =
      NodeConnection.prototype[name];
    Object.assign(NodeConnection.prototype, {
      async [name](this: NodeConnection, commands: readonly string[][], timeoutMs?: number) {
        const replies = await send.call(this, commands, timeoutMs);
        await onReply.getStore()?.(commands);
        return replies;
      },
    });
  }
}

/**
 * Runs an act, and causes a fault once, at a moment of it. A reply that is the moment is held back until `fault` has
 * resolved, so that the act cannot be over before the fault takes effect.
 * @param say gets each step
 * @returns what the act returned or threw
 * @throws Error if the act ended without reaching the moment; whatever `fault` throws
 */
export async function withFaultAt(
  moment: Moment,
  fault: () => Promise<void>,
  act: (operation: OperationContext) => Promise<unknown>,
  say: (step: string) => void,
): Promise<unknown> {
  listenToReplies();
  const steps: string[] = [];
  let caused: Promise<unknown> | undefined;
  // Its failure is the test's, not the act's, and the replies to its own commands are not held back.
  const cause = (): Promise<unknown> => (caused ??= onReply.exit(fault).catch((error: unknown) => error));
  const operation: OperationContext = {
    signal: new AbortController().signal,
    reportStep(what) {
      steps.push(render(what));
      say(render(what));
      if (isStep(moment) && hasKey(what, STEPS[moment])) void cause();
    },
  };
  let seen = 0;
  const count = async (commands: readonly Command[]): Promise<void> => {
    // What comes before the first step only prepares the test.
    if (isStep(moment) || steps.length === 0) return;
    const [pattern, wanted] = COMMANDS[moment];
    seen += commands.filter((command) => pattern.test(command.slice(0, 4).join(' '))).length;
    if (seen >= wanted) await cause();
  };
  const ended = await onReply.run(count, () => act(operation).catch((error: unknown) => error));
  if (!caused) throw new Error(`no fault was caused ${moment}: ${steps.join('; ')}: ${ended}`);
  const failure = await caused;
  if (failure) throw failure;
  return ended;
}
