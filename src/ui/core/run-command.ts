import { commands } from 'vscode';
import { Cancelled, errorMessage, Failure, type FailureAction } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type CommandId, MANAGE_TRUST } from '../command-ids';
import type { Command, CommandContext } from './command-context';
import { collectNotices } from './dialogs/notices';
import { failureSentence, t } from './localize';
import { askForRegistryPrefix } from './registry-prefix';

type Outcome =
  | { readonly kind: 'done' }
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'failed'; readonly message: string; readonly remedies: readonly Remedy[] };

/** What a user can do about a failure, as a button. */
export interface Remedy {
  readonly title: string;
  readonly run: () => Promise<void>;
}

/**
 * Runs a command on the engine of the item it was invoked on. Every error reaches the user through here: a Failure says
 * what failed, why, and what to do next, with a button for each remedy. Cancellation is silent. Anything else is a bug,
 * and the message refers to the log. Never throws.
 */
export async function runCommand(
  context: CommandContext,
  id: CommandId,
  args: readonly unknown[],
  command: Command,
): Promise<Outcome> {
  const { log } = context;
  log.info(`${id} ${args.filter((arg) => typeof arg === 'string').join(' ')}`);
  const notices = collectNotices(context);
  const showFailure = (message: string, offers: readonly Remedy[]): void =>
    notices.end({ what: text('{0}', message), severity: 'error', offers });
  try {
    await command(notices.context.at(args[0]), args);
    notices.end();
    return { kind: 'done' };
  } catch (error) {
    if (error instanceof Cancelled) {
      log.info(`${id}: cancelled`);
      notices.end();
      return { kind: 'cancelled' };
    }
    if (error instanceof Failure) {
      log.error(`${id}: ${error.message}`);
      const message = failureSentence(error);
      const run = (next: Command) => async () => void (await runCommand(context, id, args, next));
      const goOn = (action: FailureAction) => {
        const next = error instanceof FailedAfterAnswers ? error.goOn[action] : undefined;
        return next && run(next);
      };
      const on = error.about ?? args[0];
      const remedies = remediesOf(context, error.remedies, { on, again: run(command), goOn });
      showFailure(message, remedies);
      return { kind: 'failed', message, remedies };
    }
    log.error(`${id}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
    const message = t('An unexpected error occurred: {0}', errorMessage(error));
    const remedies = remediesOf(context, ['showLog'], { on: undefined, again: async () => {} });
    showFailure(message, remedies);
    return { kind: 'failed', message, remedies };
  }
}

interface Attempt {
  /** What the remedies apply to: the id of a topology or a node, if known. */
  readonly on: unknown;
  /** Runs the failed command again. */
  readonly again: () => Promise<void>;
  /**
   * Replaces a remedy's usual action if the command can continue from the user's answers. Other ports or another image
   * can only be chosen in this way.
   */
  readonly goOn?: (action: FailureAction) => (() => Promise<void>) | undefined;
}

export const remediesOf = (
  context: CommandContext,
  actions: readonly FailureAction[],
  attempt: Attempt,
): readonly Remedy[] =>
  actions.flatMap((action) => {
    const { title, run: usual } = button(action, context, attempt);
    const run = attempt.goOn?.(action) ?? usual;
    return run ? [{ title, run }] : [];
  });

/** A remedy's title and its usual action, if it has one. */
function button(
  action: FailureAction,
  context: CommandContext,
  { on, again, goOn }: Attempt,
): { readonly title: string; readonly run?: Remedy['run'] } {
  switch (action) {
    case 'showLog':
      return { title: t('Show Log'), run: async () => context.showLog() };
    case 'retry':
      return { title: t('Try Again'), run: again };
    case 'acceptLoss':
      return { title: t('Continue Anyway') };
    case 'chooseMaster':
      return { title: t('Choose a Master') };
    case 'chooseContext':
      return { title: t('Use Docker Context…'), run: invoke('redisTopologyLab.chooseContext') };
    case 'chooseImage':
      return { title: t('Choose Another Image') };
    case 'setRegistryPrefix':
      return {
        title: t('Set Registry Prefix…'),
        async run() {
          const isSet = await askForRegistryPrefix();
          if (isSet) await (goOn?.('retry') ?? again)();
        },
      };
    case 'choosePorts':
      return { title: t('Choose Other Ports') };
    case 'finishTopology':
      return { title: t('Finish Creating'), run: invoke('redisTopologyLab.finishTopology', on) };
    case 'startTopology':
      return { title: t('Start Topology'), run: invoke('redisTopologyLab.startAll', on) };
    case 'finishMigration':
      return { title: t('Repair…'), run: invoke('redisTopologyLab.fix', on) };
    case 'removeTopology':
      return { title: t('Remove Topology…'), run: invoke('redisTopologyLab.removeTopology', on) };
    case 'openDashboard':
      return { title: t('Open Dashboard'), run: invoke('redisTopologyLab.openDashboard', on) };
    case 'enterPassword':
      return { title: t('Enter Password…'), run: invoke('redisTopologyLab.enterPassword', on) };
    case 'manageTrust':
      return { title: t('Manage Workspace Trust'), run: invoke(MANAGE_TRUST) };
  }
}

function invoke(id: CommandId | typeof MANAGE_TRUST, ...args: unknown[]): () => Promise<void> {
  return async () => void (await commands.executeCommand(id, ...args));
}

/**
 * A failure after the user has answered questions. Its remedies continue from the answers instead of asking everything
 * again.
 */
export class FailedAfterAnswers extends Failure {
  constructor(
    cause: Failure,
    readonly goOn: Readonly<Partial<Record<FailureAction, Command>>>,
  ) {
    const { why, next, remedies, about } = cause;
    super(cause.what, { why, next, remedies, about, cause });
  }
}
