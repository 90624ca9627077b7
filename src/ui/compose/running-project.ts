import { statSync } from 'node:fs';
import { isKeyLossCaution } from '../../compose/lint/cautions';
import type { LintFix } from '../../compose/lint/lint-result';
import type { LintRule } from '../../compose/rules';
import type { NextStartPrediction, NextStartProblem } from '../../core/model/observed/next-start';
import type { Finding } from '../../core/model/rules/rule';
import { joinTexts, type Text, text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import { fileUriKey, findUnsavedDocuments } from '../core/compose-documents';
import {
  type CheckedNextStart,
  type ComposeNextStartCache,
  nextStartInputFiles,
} from '../core/next-start-cache';
import type { CheckedComposeProject } from './checked-project';
import { isChangeContainedIn } from './text-changes';

const modifiedAt = (file: string): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;

const modificationTimesOf = memoizeByObject(
  ({ prediction: next }: CheckedNextStart) =>
    new Map(nextStartInputFiles(next).map((file) => [file, modifiedAt(file)])),
);

/**
 * The result of checking a project's containers. That check has read the saved files, and knows the servers' roles and
 * keys.
 */
export class RunningComposeProject {
  readonly nextStart: NextStartPrediction;
  readonly findings: readonly Finding[];
  readonly #modificationTimes: ReadonlyMap<string, number | undefined>;

  constructor(
    readonly topologyId: string,
    checkedNextStart: CheckedNextStart,
  ) {
    this.nextStart = checkedNextStart.prediction;
    this.findings = checkedNextStart.findings;
    this.#modificationTimes = modificationTimesOf(checkedNextStart);
  }

  isSameProjectAs({ projectChoice: choice }: CheckedComposeProject): boolean {
    const composeFileKeys = this.nextStart.files.map(fileUriKey);
    return choice?.files.some((file) => composeFileKeys.includes(fileUriKey(file))) ?? false;
  }

  /**
   * Whether the results for a file apply to the text that the user sees. Other files are not compared, as a sentinel
   * may rewrite its own at any time.
   */
  isUpToDateFor(file: string): boolean {
    return (
      findUnsavedDocuments([...this.#modificationTimes.keys()]).length === 0 &&
      [...this.nextStart.files, file].every((one) => modifiedAt(one) === this.#modificationTimes.get(one))
    );
  }

  /**
   * The problem of a rule that this check leaves to the user, for example because a replica would lose its own keys.
   */
  findProblemLeftToUser(rule: LintRule): NextStartProblem | undefined {
    const { obstacle, problems } = this.nextStart;
    // With an obstacle, the check has tried no patch at all.
    return problems.find((one) => one.rule === rule && (obstacle ? one.needsManualFix : !one.isPatched));
  }

  /** Whether a fix from the files alone does nothing that this check has refused, or would do in another way. */
  allowsFix({ fixedProblems: fixed, patchedFiles: files }: LintFix): boolean {
    const { patch, problems } = this.nextStart;
    if (fixed.some(({ rule }) => this.findProblemLeftToUser(rule))) return false;
    // The files' master may not be the one that has the data.
    const isPatchedToo = problems.some((one) => one.losesData || fixed.some(({ rule }) => rule === one.rule));
    if (!patch || !isPatchedToo) return true;
    // Where the patch gives the present master a fixed address, that master's name leads to the same roles.
    const isHarmless =
      !problems.some(({ losesData }) => losesData) &&
      !fixed.some(({ fixRisk: risk }) => risk && isKeyLossCaution(risk));
    const [master, ...otherMasters] = patch.dataRetention.filter(({ isMaster }) => isMaster);
    const hostnameWords =
      isHarmless && master && otherMasters.length === 0
        ? [master.service, 'sentinel', 'resolve-hostnames', 'yes']
        : [];
    return files.every((file) => {
      const patchedFile = patch.patchedFiles.find(({ path }) => fileUriKey(path) === fileUriKey(file.path));
      return isChangeContainedIn(file, patchedFile, hostnameWords);
    });
  }

  /** Why this check does not allow a fix; undefined if it does. */
  whyFixIsRefused(fix: LintFix): Text | undefined {
    if (this.allowsFix(fix)) return undefined;
    const [problemLeftToUser] = fix.fixedProblems.flatMap(
      ({ rule }) => this.findProblemLeftToUser(rule) ?? [],
    );
    return problemLeftToUser
      ? text(
          'This is not fixed, because of the project’s containers: {0}',
          joinTexts(problemLeftToUser.manualSteps, ' ') ?? problemLeftToUser.what,
        )
      : text(
          'This is not fixed from the files alone, because the running servers need another edit. Preview all Redis fixes to see it.',
        );
  }
}

/** The running projects that the tree or a dashboard has shown. No engine is queried. */
export const listRunningProjects = (nextStarts: ComposeNextStartCache): RunningComposeProject[] =>
  [...nextStarts.byTopologyId]
    .filter(([, { prediction: next }]) => next.wereFilesRead)
    .map(([id, checkedNextStart]) => new RunningComposeProject(id, checkedNextStart));
