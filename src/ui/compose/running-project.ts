import { statSync } from 'node:fs';
import { losesKeys } from '../../compose/lint/cautions';
import type { LintFix } from '../../compose/lint/lint-result';
import type { LintRule } from '../../compose/rules';
import type { NextStart, StartProblem } from '../../core/model/observed/next-start';
import type { Finding } from '../../core/model/rules/rule';
import { joinTexts, type Text, text } from '../../core/model/text';
import { oncePer } from '../../core/model/util/cache';
import type { CheckedProject } from './checked-project';
import { fileKey, unsavedAmong } from './documents';
import { filesOfStart, type KnownStart, type NextStarts } from './next-starts';
import { isPartOf } from './text-changes';

const modifiedAt = (file: string): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;

const timesOf = oncePer(
  ({ next }: KnownStart) => new Map(filesOfStart(next).map((file) => [file, modifiedAt(file)])),
);

/** What the check of a project's containers has found. It has read the saved files, and knows the servers' roles and keys. */
export class RunningProject {
  readonly next: NextStart;
  readonly findings: readonly Finding[];
  readonly #times: ReadonlyMap<string, number | undefined>;

  constructor(
    readonly topologyId: string,
    known: KnownStart,
  ) {
    this.next = known.next;
    this.findings = known.findings;
    this.#times = timesOf(known);
  }

  isOf({ choice }: CheckedProject): boolean {
    const own = this.next.files.map(fileKey);
    return choice?.files.some((file) => own.includes(fileKey(file))) ?? false;
  }

  /** Whether what it says about a file is about the text that the user sees. A sentinel may rewrite another at any time. */
  isCurrentIn(file: string): boolean {
    return (
      unsavedAmong([...this.#times.keys()]).length === 0 &&
      [...this.next.files, file].every((one) => modifiedAt(one) === this.#times.get(one))
    );
  }

  /** The problem of a rule that it leaves to the user, for example because a replica would lose its own keys. */
  refusalOf(rule: LintRule): StartProblem | undefined {
    const { obstacle, problems } = this.next;
    // With an obstacle, it has tried no patch at all.
    return problems.find((one) => one.rule === rule && (obstacle ? one.isForUser : !one.isPatched));
  }

  /** Whether a fix from the files alone does nothing that this check has refused, or would do in another way. */
  allows({ fixed, files }: LintFix): boolean {
    const { patch, problems } = this.next;
    if (fixed.some(({ rule }) => this.refusalOf(rule))) return false;
    // The files' master may not be the one that has the data.
    const isPatchedToo = problems.some((one) => one.losesData || fixed.some(({ rule }) => rule === one.rule));
    if (!patch || !isPatchedToo) return true;
    // Where the patch gives the present master a fixed address, that master's name leads to the same roles.
    const isHarmless =
      !problems.some(({ losesData }) => losesData) && !fixed.some(({ risk }) => risk && losesKeys(risk));
    const [master, ...others] = patch.dataKeeping.filter(({ isMaster }) => isMaster);
    const byName =
      isHarmless && master && others.length === 0
        ? [master.service, 'sentinel', 'resolve-hostnames', 'yes']
        : [];
    return files.every((file) => {
      const patched = patch.files.find(({ path }) => fileKey(path) === fileKey(file.path));
      return isPartOf(file, patched, byName);
    });
  }

  /** Why it does not allow a fix. */
  objectionTo(fix: LintFix): Text | undefined {
    if (this.allows(fix)) return undefined;
    const [refusal] = fix.fixed.flatMap(({ rule }) => this.refusalOf(rule) ?? []);
    return refusal
      ? text(
          'This is not fixed, because of the project’s containers: {0}',
          joinTexts(refusal.byHand, ' ') ?? refusal.what,
        )
      : text(
          'This is not fixed from the files alone, because the running servers need another edit. Preview all Redis fixes to see it.',
        );
  }
}

/** Those that the tree or a dashboard has shown. Nothing here asks an engine. */
export const runningProjects = (starts: NextStarts): RunningProject[] =>
  [...starts.all].filter(([, { next }]) => next.isRead).map(([id, known]) => new RunningProject(id, known));
