import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import type { TopologyShape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import type {
  ClientAdviceStep,
  ClientCatalogEntry,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import {
  type ClientFailureKind,
  isUnresponsiveMasterFailure,
} from '../../../topologies/connection-code/libraries/failure-kinds';
import { type ClientAdviceContext, longestBlockingSeconds } from './failed-clients';
import { OLD_MASTER_UNRESPONSIVE_REASON, unresponsiveMasterFailureKindOf } from './waiting-advice';

/** One setting of a framework, and where it goes. */
export interface FrameworkSetting {
  readonly instruction: Text;
  /**
   * Returns the setting's code, given the longest wait of the program's blocking commands in seconds, or 0. Omitted if
   * no fix is known.
   */
  readonly snippet?: (waitSeconds: number) => string;
  /**
   * Whether to advise the setting. False if the traffic shows that it is in effect, or that the program has no use for
   * it.
   */
  readonly isNeeded?: (program: ClientProgramImpact, shape: TopologyShape) => boolean;
}

/**
 * A framework such as Celery or BullMQ. Its users configure it, and it sets the options and wait times of its client
 * itself.
 */
export interface ClientFramework extends ClientCatalogEntry {
  /** The client library that the framework uses, if that library does not report its name. */
  readonly clientLibrary?: ClientLibrary;
  /**
   * Says which client to change, if the program creates the client itself. The client's code is then advised where
   * `settingsByFailure` has none.
   */
  readonly clientInstruction?: Text;
  /** Traffic that may come from the framework or from its plain client. Such a program gets the advice for both. */
  readonly possibleMatchPatterns?: Pick<ClientCatalogEntry, 'libNamePattern' | 'extraPatterns'>;
  /**
   * A command that only this framework sends, if another library has the same signs. A program that does not send it
   * only gets this framework as a lookalike.
   */
  readonly uniqueCommand?: RegExp;
  /** Whether its settings for a silent master also fix its subscriptions. */
  readonly unresponsiveMasterFixCoversSubscriptions?: boolean;
  readonly settingsByFailure: Readonly<
    Partial<Record<ClientFailureKind, FrameworkSetting | readonly FrameworkSetting[]>>
  >;
}

/** The framework's own settings for the failures that these fixes of its client address. */
export function frameworkFixes(
  framework: ClientFramework,
  clientFixes: readonly ClientAdviceStep[],
  { program, shape }: ClientAdviceContext,
): { readonly settings: ClientAdviceStep[]; readonly remainingClientFixes: ClientAdviceStep[] } {
  const settingsFor = (failure: ClientFailureKind | undefined): readonly FrameworkSetting[] => {
    const candidateSettings = [(failure && framework.settingsByFailure[failure]) ?? []].flat();
    return candidateSettings.filter(({ isNeeded }) => isNeeded?.(program, shape) ?? true);
  };
  /** The failure under which the framework lists the setting for a fix of its client. */
  const frameworkFailureOf = ({ failureKind: failure }: ClientAdviceStep): ClientFailureKind | undefined => {
    const isCoveredByUnresponsiveMasterFix =
      failure === 'blocking' ||
      (failure === 'subscription' && framework.unresponsiveMasterFixCoversSubscriptions);
    return isCoveredByUnresponsiveMasterFix ? unresponsiveMasterFailureKindOf(program, shape) : failure;
  };
  const waitSeconds = longestBlockingSeconds(program);
  const settings = [...new Set(clientFixes.map(frameworkFailureOf))].flatMap((failure) => {
    const why = isUnresponsiveMasterFailure(failure)
      ? OLD_MASTER_UNRESPONSIVE_REASON
      : clientFixes.find((fix) => fix.failureKind === failure)?.why;
    return settingsFor(failure).map(({ instruction: how, snippet: line }, i) => ({
      why: i === 0 ? why : undefined,
      instruction: how,
      line: line?.(waitSeconds),
      failureKind: failure,
    }));
  });
  return {
    settings,
    remainingClientFixes: clientFixes.filter((fix) => settingsFor(frameworkFailureOf(fix)).length === 0),
  };
}

/** Code for a client is of no use to a program that does not create it. */
export function withoutClientCode(
  { title }: ClientFramework,
  fixes: readonly ClientAdviceStep[],
): ClientAdviceStep[] {
  const instruction = text('No setting of {0} is known to cure this.', title);
  const isFirstForFailure = (fix: ClientAdviceStep): boolean =>
    fixes.find(({ failureKind: failure }) => failure === fix.failureKind) === fix;
  return fixes.flatMap((fix): ClientAdviceStep[] => {
    if (!fix.failureKind || !fix.line) return [fix];
    return isFirstForFailure(fix) ? [{ why: fix.why, instruction }] : [];
  });
}
