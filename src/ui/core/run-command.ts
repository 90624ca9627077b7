import { Cancelled, errorMessage, Failure, type FailureAction } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type CommandId, MANAGE_TRUST_COMMAND } from '../command-ids';
import type { CommandContext, CommandHandler } from './command-context';
import { offerCommand, offerDashboard } from './dialogs/inform';
import { collectNotices } from './dialogs/notices';
import { failureSentence, t } from './localize';
import type { Offer } from './notice';
import { askForRegistryPrefix } from './registry-prefix';

/** A failure as it was shown to the user, with a button for each remedy. */
interface ShownFailure {
  readonly message: string;
  readonly remedies: readonly Offer[];
}

/**
 * Runs a command on the engine of the item it was invoked on. Every error reaches the user through here: a Failure says
 * what failed, why, and what to do next, with a button for each remedy. Cancellation is silent. Anything else is a bug,
 * and the message refers to the log. Never throws.
 * @returns undefined unless it has failed
 */
export async function runCommand(
  context: CommandContext,
  id: CommandId,
  args: readonly unknown[],
  command: CommandHandler,
): Promise<ShownFailure | undefined> {
  const { log } = context;
  log.info(`${id} ${args.filter((arg) => typeof arg === 'string').join(' ')}`);
  const notices = collectNotices(context);
  const showFailure = (message: string, remedies: readonly Offer[]): ShownFailure => {
    notices.flush({ what: text('{0}', message), severity: 'error', offers: remedies });
    return { message, remedies };
  };
  try {
    await command(notices.context.forId(args[0]), args);
  } catch (error) {
    if (error instanceof Failure) {
      log.error(`${id}: ${error.message}`);
      const runnerFor = (handler: CommandHandler) => () => runCommand(context, id, args, handler);
      const continueWith = (action: FailureAction) => {
        const continuation = error instanceof FailedAfterAnswers ? error.continuations[action] : undefined;
        return continuation && runnerFor(continuation);
      };
      const attempt = { on: error.about ?? args[0], retry: runnerFor(command), continueWith };
      return showFailure(failureSentence(error), remedyOffers(context, error.remedies, attempt));
    }
    if (!(error instanceof Cancelled)) {
      log.error(`${id}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
      const message = t('An unexpected error occurred: {0}', errorMessage(error));
      return showFailure(message, remedyOffers(context, ['showLog'], {}));
    }
    log.info(`${id}: cancelled`);
  }
  notices.flush();
  return undefined;
}

interface FailedAttempt {
  /** The id of the topology or node that the remedies apply to, if known. */
  readonly on?: unknown;
  /** Runs the failed command again. Without it, there is no Try Again. */
  readonly retry?: Offer['run'];
  /**
   * Replaces a remedy's usual action if the command can continue from the user's answers. Other ports or another image
   * can only be chosen in this way.
   */
  readonly continueWith?: (action: FailureAction) => Offer['run'] | undefined;
}

export function remedyOffers(
  context: CommandContext,
  actions: readonly FailureAction[],
  { on, retry, continueWith }: FailedAttempt,
): Offer[] {
  const defaultOffers: Record<FailureAction, Pick<Offer, 'title'> & Partial<Offer>> = {
    showLog: { title: t('Show Log'), run: () => context.showLog() },
    retry: { title: t('Try Again'), run: retry },
    acceptLoss: { title: t('Continue Anyway') },
    chooseMaster: { title: t('Choose a Master') },
    chooseContext: offerCommand(t('Use Docker Context…'), 'redisTopologyLab.chooseContext'),
    chooseImage: { title: t('Choose Another Image') },
    setRegistryPrefix: {
      title: t('Set Registry Prefix…'),
      async run() {
        const isSet = await askForRegistryPrefix();
        if (isSet) await (continueWith?.('retry') ?? retry)?.();
      },
    },
    choosePorts: { title: t('Choose Other Ports') },
    finishTopology: offerCommand(t('Finish Creating'), 'redisTopologyLab.finishTopology', on),
    startTopology: offerCommand(t('Start Topology'), 'redisTopologyLab.startAll', on),
    finishMigration: offerCommand(t('Repair…'), 'redisTopologyLab.fix', on),
    removeTopology: offerCommand(t('Remove Topology…'), 'redisTopologyLab.removeTopology', on),
    openDashboard: offerDashboard(on),
    enterPassword: offerCommand(t('Enter Password…'), 'redisTopologyLab.enterPassword', on),
    manageTrust: offerCommand(t('Manage Workspace Trust'), MANAGE_TRUST_COMMAND),
  };
  return actions.flatMap((action) => {
    const run = continueWith?.(action) ?? defaultOffers[action].run;
    return run ? [{ title: defaultOffers[action].title, run }] : [];
  });
}

/**
 * A failure after the user has answered questions. Its remedies continue from the answers instead of asking everything
 * again.
 */
export class FailedAfterAnswers extends Failure {
  constructor(
    cause: Failure,
    readonly continuations: Readonly<Partial<Record<FailureAction, CommandHandler>>>,
  ) {
    const { why, next, remedies, about } = cause;
    super(cause.what, { why, next, remedies, about, cause });
  }
}
