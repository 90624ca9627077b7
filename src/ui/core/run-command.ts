import { Cancelled, errorMessage, Failure, type FailureRemedy } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type CommandId, MANAGE_TRUST_COMMAND } from '../command-ids';
import type { CommandContext, CommandHandler } from './command-context';
import { commandButton, openDashboardButton } from './dialogs/inform';
import { collectNotices } from './dialogs/notices';
import { failureSentence, t } from './localize';
import { manualButtons } from './manual-links';
import type { NotificationButton } from './notice';
import { askForRegistryPrefix } from './registry-prefix';

/** A failure as it was shown to the user, with a button for each remedy. */
interface ShownFailure {
  readonly message: string;
  readonly remedyButtons: readonly NotificationButton[];
}

/**
 * Runs a command on the engine of the item it was invoked on. Every error reaches the user through here: a Failure says
 * what failed, why, and what to do next, with a button for each remedy. Cancellation is silent. Anything else is a bug,
 * and the message refers to the log. Never throws.
 * @returns undefined unless it has failed
 */
export async function runCommandReportingErrors(
  context: CommandContext,
  id: CommandId,
  args: readonly unknown[],
  command: CommandHandler,
): Promise<ShownFailure | undefined> {
  const { log } = context;
  log.info(`${id} ${args.filter((arg) => typeof arg === 'string').join(' ')}`);
  const noticeCollector = collectNotices(context);
  const showFailure = (message: string, remedies: readonly NotificationButton[]): ShownFailure => {
    const buttons = [...remedies, ...manualButtons(message)];
    noticeCollector.flush({ message: text('{0}', message), severity: 'error', buttons });
    return { message, remedyButtons: buttons };
  };
  try {
    await command(noticeCollector.context.contextForEngineOf(args[0]), args);
  } catch (error) {
    if (error instanceof Failure) {
      log.error(`${id}: ${error.message}`);
      const runnerFor = (handler: CommandHandler) => () =>
        runCommandReportingErrors(context, id, args, handler);
      const continueWith = (action: FailureRemedy) => {
        const continuation = error instanceof ResumableFailure ? error.continuations[action] : undefined;
        return continuation && runnerFor(continuation);
      };
      const attempt = {
        topologyOrNodeId: error.remedyTargetId ?? args[0],
        retry: runnerFor(command),
        continuationFor: continueWith,
      };
      return showFailure(failureSentence(error), remedyButtons(context, error.remedies, attempt));
    }
    if (!(error instanceof Cancelled)) {
      log.error(`${id}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
      const message = t('An unexpected error occurred: {0}', errorMessage(error));
      return showFailure(message, remedyButtons(context, ['showLog'], {}));
    }
    log.info(`${id}: cancelled`);
  }
  noticeCollector.flush();
  return undefined;
}

interface FailedAttempt {
  /** The id of the topology or node that the remedies apply to, if known. */
  readonly topologyOrNodeId?: unknown;
  /** Runs the failed command again. Without it, there is no Try Again. */
  readonly retry?: NotificationButton['run'];
  /**
   * Replaces a remedy's usual action if the command can continue from the user's answers. Other ports or another image
   * can only be chosen in this way.
   */
  readonly continuationFor?: (action: FailureRemedy) => NotificationButton['run'] | undefined;
}

export function remedyButtons(
  context: CommandContext,
  actions: readonly FailureRemedy[],
  { topologyOrNodeId: on, retry, continuationFor: continueWith }: FailedAttempt,
): NotificationButton[] {
  const defaultButtons: Record<
    FailureRemedy,
    Pick<NotificationButton, 'title'> & Partial<NotificationButton>
  > = {
    showLog: { title: t('Show Log'), run: () => context.showExtensionLog() },
    retry: { title: t('Try Again'), run: retry },
    acceptLoss: { title: t('Continue Anyway') },
    chooseMaster: { title: t('Choose a Master') },
    chooseContext: commandButton(t('Use Docker Context…'), 'redisTopologyLab.chooseContext'),
    chooseImage: { title: t('Choose Another Image') },
    setRegistryPrefix: {
      title: t('Set Registry Prefix…'),
      async run() {
        const isSet = await askForRegistryPrefix();
        if (isSet) await (continueWith?.('retry') ?? retry)?.();
      },
    },
    choosePorts: { title: t('Choose Other Ports') },
    finishTopology: commandButton(t('Finish Creating'), 'redisTopologyLab.finishTopology', on),
    startTopology: commandButton(t('Start Topology'), 'redisTopologyLab.startAll', on),
    finishMigration: commandButton(t('Repair…'), 'redisTopologyLab.fix', on),
    removeTopology: commandButton(t('Remove Topology…'), 'redisTopologyLab.removeTopology', on),
    openDashboard: openDashboardButton(on),
    enterPassword: commandButton(t('Enter Password…'), 'redisTopologyLab.enterPassword', on),
    manageTrust: commandButton(t('Manage Workspace Trust'), MANAGE_TRUST_COMMAND),
  };
  return actions.flatMap((action) => {
    const run = continueWith?.(action) ?? defaultButtons[action].run;
    return run ? [{ title: defaultButtons[action].title, run }] : [];
  });
}

/**
 * A failure after the user has answered questions. Its remedies continue from the answers instead of asking everything
 * again.
 */
export class ResumableFailure extends Failure {
  constructor(
    cause: Failure,
    readonly continuations: Readonly<Partial<Record<FailureRemedy, CommandHandler>>>,
  ) {
    const { why, next, remedies, remedyTargetId: about } = cause;
    super(cause.what, { why, next, remedies, remedyTargetId: about, cause });
  }
}
