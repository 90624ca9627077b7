import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import type { Shape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import type {
  CatalogEntry,
  ClientLibrary,
  Fix,
} from '../../../topologies/connection-code/libraries/client-library';
import { type FailureKind, isSilence } from '../../../topologies/connection-code/libraries/failure-kinds';
import { type AdvisedClient, longestWaitSeconds } from './failed-clients';
import { OLD_MASTER_SILENT, silenceOf } from './waiting-advice';

/** One setting of a framework, and where it goes. */
export interface CureStep {
  readonly how: Text;
  /** Gets the longest wait of the program's blocking commands in seconds, or 0. Without it, no cure is known. */
  readonly line?: (waitSeconds: number) => string;
  /**
   * Whether to advise the setting. False if the traffic shows that it is in effect, or that the program has no use for
   * it.
   */
  readonly isNeeded?: (program: ProgramImpact, shape: Shape) => boolean;
}

/**
 * A framework such as Celery or BullMQ. Its users configure it, and it sets the options and wait times of its client
 * itself.
 */
export interface Framework extends CatalogEntry {
  /** The client that it uses, if that does not introduce itself. */
  readonly client?: ClientLibrary;
  /** If the program creates that client itself: which one it is. The client's code then serves where `cures` has none. */
  readonly clientPlace?: Text;
  /** Traffic that may be its own, or that of its plain client. Such a program gets the advice for both. */
  readonly maybe?: Pick<CatalogEntry, 'reportsAs' | 'signs'>;
  /** If another library has the same signs: a command that only this one sends. Without it, it is only a lookalike. */
  readonly proof?: RegExp;
  /** Whether its cures for a silent master also serve its subscriptions. */
  readonly subscribes?: boolean;
  readonly cures: Readonly<Partial<Record<FailureKind, CureStep | readonly CureStep[]>>>;
}

/** The framework's own settings for the failures that these fixes of its client address. */
export function frameworkFixes(
  framework: Framework,
  forClient: readonly Fix[],
  { program, shape }: AdvisedClient,
): { readonly own: Fix[]; readonly uncured: Fix[] } {
  const stepsFor = (failure: FailureKind | undefined): readonly CureStep[] => {
    const steps = [(failure && framework.cures[failure]) ?? []].flat();
    return steps.filter(({ isNeeded }) => isNeeded?.(program, shape) ?? true);
  };
  /** Under which failure the framework lists the cure for one of its client's. */
  const failureOf = ({ failure }: Fix): FailureKind | undefined => {
    const isPartOfSilence = failure === 'blocking' || (failure === 'subscription' && framework.subscribes);
    return isPartOfSilence ? silenceOf(program, shape) : failure;
  };
  const waitSeconds = longestWaitSeconds(program);
  const own = [...new Set(forClient.map(failureOf))].flatMap((failure) => {
    const why = isSilence(failure)
      ? OLD_MASTER_SILENT
      : forClient.find((fix) => fix.failure === failure)?.why;
    return stepsFor(failure).map(({ how, line }, i) => ({
      why: i === 0 ? why : undefined,
      how,
      line: line?.(waitSeconds),
      failure,
    }));
  });
  return { own, uncured: forClient.filter((fix) => stepsFor(failureOf(fix)).length === 0) };
}

/** Code for a client is of no use to a program that does not create it. */
export function withoutClientCode({ title }: Framework, fixes: readonly Fix[]): Fix[] {
  const how = text('No setting of {0} is known to cure this.', title);
  const firstOfFailure = (fix: Fix): boolean => fixes.find(({ failure }) => failure === fix.failure) === fix;
  return fixes.flatMap((fix): Fix[] => {
    if (!fix.failure || !fix.line) return [fix];
    return firstOfFailure(fix) ? [{ why: fix.why, how }] : [];
  });
}
