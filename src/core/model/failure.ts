import type { Log } from './log';
import { maskSecrets } from './mask';
import { joinTexts, render, type Text, type TextArg, type Translate, text } from './text';

/** What a user can do about a failure. The editor offers a button, the command line a command or an option. */
export type FailureRemedy =
  | 'showLog'
  | 'retry'
  | 'acceptLoss'
  | 'chooseMaster'
  | 'chooseContext'
  | 'chooseImage'
  | 'setRegistryPrefix'
  | 'finishTopology'
  | 'startTopology'
  | 'finishMigration'
  | 'removeTopology'
  | 'openDashboard'
  | 'choosePorts'
  | 'enterPassword'
  | 'manageTrust';

/**
 * An error for the user to read: what failed and where, why, and what to do next. Every error a user is meant to see is
 * a `Failure`; any other exception is a bug.
 */
export class Failure extends Error {
  override readonly name = 'Failure';

  constructor(
    what: Text,
    options: {
      why?: string;
      next?: Text;
      remedies?: readonly FailureRemedy[];
      remedyTargetId?: string;
      cause?: unknown;
    } = {},
  ) {
    // Servers and engines echo what they were sent, and this text is shown, logged and passed to the dashboard.
    const why = options.why && abridgeLongText(maskSecrets(options.why));
    const shortWhat = abridgeTextArgs(what);
    super(why ? `${render(shortWhat)}: ${why}` : render(shortWhat), { cause: options.cause });
    this.what = shortWhat;
    this.why = why;
    this.next = options.next && abridgeTextArgs(options.next);
    this.remedies = options.remedies ?? [];
    this.remedyTargetId = options.remedyTargetId;
  }

  /** What failed and where; names the node or the engine. */
  readonly what: Text;
  /** Quotes the engine or the server, so it is not translated. */
  readonly why: string | undefined;
  readonly next: Text | undefined;
  readonly remedies: readonly FailureRemedy[];
  /** Id of what the remedies act on; undefined: the item the command was run on. */
  readonly remedyTargetId: string | undefined;
}

/** The same failure with other advice on what to do next. */
export const withAdvice = (failure: Failure, next: Text | undefined, remedies = failure.remedies): Failure =>
  new Failure(failure.what, {
    why: failure.why,
    next,
    remedies,
    remedyTargetId: failure.remedyTargetId,
    cause: failure,
  });

/** More than any path, command or output of a server that an error quotes. */
const MAX_QUOTED_LENGTH = 10_000;

/** The two ends of a text that is too long for an error. Masking comes first, because a cut could hide a secret from it. */
export function abridgeLongText(quoted: string): string {
  if (quoted.length <= MAX_QUOTED_LENGTH) return quoted;
  const masked = maskSecrets(quoted);
  return masked.length <= MAX_QUOTED_LENGTH ? masked : `${masked.slice(0, 200)}…${masked.slice(-200)}`;
}

const abridgeTextArgs = (message: Text): Text => ({
  ...message,
  args: message.args.map((arg) => {
    if (typeof arg === 'string') return abridgeLongText(arg);
    return typeof arg === 'object' ? abridgeTextArgs(arg) : arg;
  }),
});

/** A failure in one line: what failed, the cause in its original wording, and what to do next. */
export function formatFailure(failure: Failure, translate?: Translate): string {
  const what = render(failure.what, translate);
  const { why, next } = failure;
  const withWhy =
    why &&
    (/[?？]$/u.test(what)
      ? text('{0} {1}', failure.what, why)
      : text('{0}: {1}', trimEndPunctuation(what), why));
  const sentence = withWhy ? render(withWhy, translate) : what;
  return next ? render(text('{0}. {1}', trimEndPunctuation(sentence), next), translate) : sentence;
}

const trimEndPunctuation = (sentence: string): string => sentence.replace(/[\s.。:：]+$/u, '');

/** The argument of `catch` that handles only a Failure. Bugs and cancellation are thrown on. */
export const catchFailure =
  <T>(handle: (failure: Failure) => T) =>
  (error: unknown): T => {
    if (!(error instanceof Failure)) throw error;
    return handle(error);
  };

type ErrorPredicate = (error: unknown) => boolean;

export const isInstanceOf =
  (...errorClasses: (new (...args: never[]) => Error)[]): ErrorPredicate =>
  (error) =>
    errorClasses.some((errorClass) => error instanceof errorClass);

export const isFailure = (error: unknown): error is Failure => error instanceof Failure;

/** The argument of `catch` for errors that only mean that there is no result. Any other is thrown on. */
export const ignoreErrors =
  (...predicates: ErrorPredicate[]) =>
  (error: unknown): undefined => {
    if (!predicates.some((isExpected) => isExpected(error))) throw error;
  };

export const ignoreFailure = ignoreErrors(isFailure);

const logErrorAt =
  (level: 'debug' | 'warn') =>
  (log: Log, subject: string, isTolerated: ErrorPredicate = () => true) =>
  (error: unknown): undefined => {
    if (!isTolerated(error)) throw error;
    log[level](`${subject}: ${errorMessage(error)}`);
  };

/** The argument of `catch` for a step that we can do without. It logs the tolerated errors, which by default are all. */
export const warnOnError = logErrorAt('warn');
export const debugOnError = logErrorAt('debug');

/** Thrown when the user cancels: neither a failure nor a success. */
export class Cancelled extends Error {
  override readonly name = 'Cancelled';
  constructor() {
    super('cancelled');
  }
}

/** Throws {@link Cancelled} if the signal has been aborted. */
export function throwIfCancelled(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new Cancelled();
}

/** Stops waiting when the signal is aborted. @throws Cancelled */
export function raceWithCancellation<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject);
    if (signal.aborted) reject(new Cancelled());
    signal.addEventListener('abort', () => reject(new Cancelled()));
  });
}

/** Jest runs our library in a context of its own, where the errors of Node's modules are no instances of `Error`. */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';

export const isAggregateError = (value: unknown): value is AggregateError =>
  isError(value) && value.name === 'AggregateError';

/** The message of any thrown value, without secrets. */
export function errorMessage(error: unknown): string {
  if (isAggregateError(error) && error.errors.length > 0) return errorMessage(error.errors[0]);
  return abridgeLongText(maskSecrets(isError(error) ? error.message || error.name : String(error)));
}

/** The options of a Failure that quotes the error which caused it. */
export const causeOptionsOf = (cause: unknown) => ({ why: errorMessage(cause), cause });

/** Returns the result of a lookup about a topology. @throws Failure if the lookup found nothing */
export function requireTopologyExists<T>(result: T | undefined): T {
  if (result === undefined) throw new Failure(text('This topology no longer exists.'));
  return result;
}

/** For a value that is always there, although its type does not say so. */
export function requireDefined<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('a value that must be there is undefined');
  return value;
}

/** What failed and why, to be quoted in another text. */
export const describeWithCause = ({ what, why }: Pick<Failure, 'what' | 'why'>): Text =>
  why ? text('{0}: {1}', what, why) : what;

/**
 * A step that refuses knows only that it has changed nothing itself. This is a separate sentence, so that a caller that
 * has made changes can remove it.
 */
export const NOTHING_CHANGED: Text = text('Nothing was changed.');

/** {@link NOTHING_CHANGED}, followed by the advice. */
export const withNothingChanged = (advice: Text): Text => text('{0} {1}', NOTHING_CHANGED, advice);

/** For a step that refuses before it has changed anything. */
export const nothingChangedFailure = (what: Text): Failure => new Failure(what, { next: NOTHING_CHANGED });

/** Removes {@link NOTHING_CHANGED} from a message; undefined if no other sentence is left. */
export function withoutNothingChanged(message: Text | undefined): Text | undefined {
  if (!message || message.key === NOTHING_CHANGED.key) return undefined;
  if (message.key !== joinTexts(message.args, ' ')?.key) return message;
  const cleanArg = (arg: TextArg): TextArg | [] =>
    typeof arg === 'object' ? (withoutNothingChanged(arg) ?? []) : arg;
  return joinTexts(message.args.flatMap(cleanArg), ' ');
}

/**
 * Adds the changes of earlier steps to the failure of a later one. It stays the same object, because callers tell the
 * kinds of Failure apart.
 * @param changes whole sentences; none if nothing was done
 */
export function addChangesToFailure(error: unknown, changes: readonly Text[]): unknown {
  if (!(error instanceof Failure) || changes.length === 0) return error;
  const what = withoutNothingChanged(error.what) ?? error.what;
  return Object.assign(error, {
    what,
    next: joinTexts([withoutNothingChanged(error.next) ?? [], changes].flat(), '\n'),
  });
}

/** {@link addChangesToFailure}, as the argument of `catch`. @param describeChanges is called only after a failure */
export const rethrowWithChanges =
  (describeChanges: () => readonly Text[]) =>
  (error: unknown): never => {
    throw addChangesToFailure(error, describeChanges());
  };
