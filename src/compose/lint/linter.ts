/** Judges a project's files by the checks of the next start, without the evidence of any server. */

import { render, type Text, text } from '../../core/model/text';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { filePositionOf } from '../../core/startup/traced';
import { type HostInterface, type LiveState, problemKey, stateWithoutServers } from '../checks/check-context';
import type { StartCheck } from '../checks/check-start';
import { describeRejectedChar, rejectedStrayChars, strayCharName } from '../checks/invisible-characters';
import { describeFixTitle } from '../describe-change';
import { buildPatch, describeManualFix, visibleSpanOf } from '../describe-problems';
import { mergeByService } from '../describe-start';
import type { PatchDraft } from '../edit/apply-changes';
import { changedMembers } from '../edit/edit-effects';
import { canBePatched, type FixOptions, type FixResult, fixProblems } from '../fix-problems';
import { createPasswordMask, maskTextArgs } from '../passwords';
import type { ComposeProblem } from '../problem';
import { describeMisplacedServices } from '../read/file-layout';
import { UnreadableFile } from '../read/limits';
import { UnknownPathFailure } from '../read/load';
import type { ComposeProject, ProjectLabels, UserFiles } from '../read/model';
import type { LintRule } from '../rules';
import {
  type ComposeMember,
  type ComposeSetup,
  type ComposeSources,
  findMember,
  joinServiceNames,
  readComposeSetup,
  serviceNameOf,
} from '../setup';
import { cautionsOfFix } from './cautions';
import { checkProjectFiles, type FilesCheck } from './check-files';
import { hasSafeFix } from './fix-risk';
import type { FixAttempt, FixScope, LintFix, LintProblem, LintResult } from './lint-result';

export interface LintSettings {
  readonly ignore: readonly LintRule[];
  readonly hostInterfaces: readonly HostInterface[];
}

/**
 * Compose rejects a YAML file that is not valid UTF-8 or UTF-16, even if only a comment is affected. Only the linter
 * refuses such a file, because the servers of a running project can still be diagnosed with it.
 * @throws UnreadableFile
 */
function refuseOtherEncodings({ projects, machine, contentOf }: ComposeSetup): void {
  for (const file of projects.flatMap(({ composeFiles }) => composeFiles)) {
    const start = machine.invalidUtf8At?.(file);
    if (start === undefined) continue;
    const what = text('{0} is not saved as UTF-8, so Compose rejects it', file);
    throw new UnreadableFile(what, { file, start, end: start + 1 }, contentOf(file), 'save it as UTF-8');
  }
}

/** Without a server to judge, no problem could say that Compose rejects the project. @throws UnreadableFile */
function refuseInvisible(setup: ComposeSetup): void {
  const [strayChar] = rejectedStrayChars(setup);
  if (strayChar)
    throw new UnreadableFile(
      describeRejectedChar(strayCharName(strayChar, setup)),
      strayChar,
      setup.contentOf(strayChar.file),
    );
}

const checkedMembersOf = ({ groups }: StartCheck): ComposeMember[] =>
  groups.flatMap(({ members, helpers }) => [...members, ...helpers]);

export class Linter {
  readonly result: LintResult;
  readonly setup: ComposeSetup;
  readonly #sources: ComposeSources;
  readonly #live: LiveState;
  readonly #check: FilesCheck;
  /** Each shown problem stands for one of each of its services. */
  readonly #problemsByLintProblem = new WeakMap<LintProblem, readonly ComposeProblem[]>();
  readonly #setupsAfterFix = new WeakMap<LintFix, ComposeSetup>();

  /** @throws Failure if a file cannot be read */
  constructor(labels: ProjectLabels, machine: UserFiles, { ignore, hostInterfaces }: LintSettings) {
    this.#sources = {
      projects: [{ ...labels, isCheckout: true }],
      containers: [],
      nodes: [],
      machine,
      resolvedServices: [],
    };
    this.#live = { ...stateWithoutServers(hostInterfaces), ignored: ignore };
    this.setup = readComposeSetup(this.#sources);
    refuseOtherEncodings(this.setup);
    this.#check = checkProjectFiles(this.setup, this.#live);
    if (checkedMembersOf(this.#check).length === 0) refuseInvisible(this.setup);
    const failure = checkedMembersOf(this.#check).find(({ service }) => service.failure)?.service.failure;
    if (failure && !(failure instanceof UnknownPathFailure)) throw failure;
    this.result = this.#toLintResult(this.#check, this.setup);
  }

  planFix(
    scope: FixScope,
    { findObjection, stopsAtFirstFix }: Pick<FixOptions, 'findObjection' | 'stopsAtFirstFix'> = {},
  ): FixAttempt {
    const fixResult = fixProblems(this.#sources, this.setup, this.#check, {
      checkSetup: (setup) => checkProjectFiles(setup, this.#live),
      mayFix: this.#problemFilterFor(scope),
      inBatches: !stopsAtFirstFix,
      findObjection: (draft) =>
        (scope === 'safe' ? this.#objectToChangedApplication(draft) : undefined) ?? findObjection?.(draft),
      stopsAtFirstFix,
    });
    const mask = createPasswordMask([this.setup, fixResult.draft.setup]);
    const withheld = new Map<string, Text>();
    for (const key of fixResult.check.problems.map(problemKey)) {
      const harm = fixResult.harms.get(key);
      const obstacle = fixResult.obstacles.get(key);
      const why = harm
        ? text('This is not fixed, because then {0}.', harm)
        : obstacle && text('This is not fixed, because {0}.', obstacle);
      if (why) withheld.set(mask(key), maskTextArgs(why, mask));
    }
    return { fix: this.#toLintFix(fixResult, mask), withheld };
  }

  #problemFilterFor(scope: FixScope): (problem: ComposeProblem) => boolean {
    if (scope === 'all') return () => true;
    if (scope === 'safe') return hasSafeFix;
    const keys = new Set(this.#problemsByLintProblem.get(scope)?.map(problemKey));
    const knownKeys = new Set(this.#check.problems.map(problemKey));
    // A sentinel that is given its master's name must also be allowed to resolve it.
    return (problem) =>
      keys.has(problemKey(problem)) ||
      (problem.rule === 'sentinel-resolve-hostnames' && !knownKeys.has(problemKey(problem)));
  }

  /** A corrected variable also reaches the other services that use it. */
  #objectToChangedApplication({ setup }: PatchDraft): Text | undefined {
    const checkedMembers = new Set(checkedMembersOf(this.#check));
    const changed = changedMembers(this.setup, setup).filter((one) => !checkedMembers.has(one));
    return changed.length > 0 ? text('the edit would also change {0}', joinServiceNames(changed)) : undefined;
  }

  #toLintFix(fixResult: FixResult, mask: (text: string) => string): LintFix | undefined {
    const patch = buildPatch(this.setup, fixResult.draft);
    if (!patch) return undefined;
    const { setup } = fixResult.draft;
    const remainingKeys = new Set(fixResult.check.problems.map(problemKey));
    const isGone = (one: LintProblem) =>
      !this.#problemsByLintProblem.get(one)?.some((part) => remainingKeys.has(problemKey(part)));
    const appliedChanges = fixResult.fixedProblems.flatMap(({ changes }) => changes);
    const fix: LintFix = {
      files: patch.files,
      diff: patch.diff,
      title: maskTextArgs(describeFixTitle(appliedChanges, this.setup), mask),
      fixed: [...this.result.problems.filter(isGone), ...this.#uncoveredProblems(fixResult)],
      result: this.#toLintResult(fixResult.check, setup),
      cautions: cautionsOfFix(this.#check, this.setup, fixResult),
    };
    this.#setupsAfterFix.set(fix, setup);
    return fix;
  }

  /** The project as it is read after one of its fixes. */
  setupAfter(fix: LintFix): ComposeSetup {
    return this.#setupsAfterFix.get(fix) ?? this.setup;
  }

  /** The project, with the profiles that start what was not checked. */
  get project(): ComposeProject {
    return { ...(this.setup.projects[0] as ComposeProject), profiles: this.#check.uncheckedProfiles };
  }

  #toLintResult(check: StartCheck, setup: ComposeSetup): LintResult {
    const { machine } = setup;
    const mask = createPasswordMask([setup]);
    const maskText = (one: Text): Text => maskTextArgs(one, mask);
    // Each error is marked where it has to be corrected. A warning is said once, however many services have it.
    const groupKeyOf = (one: ComposeProblem): string => {
      const { file, start } = visibleSpanOf(one, machine);
      return `${one.rule} ${render(one.what(''))} ${one.isUncertain ? '' : `${file} ${start}`}`;
    };
    const problems = groupBy(check.problems, groupKeyOf).map((similarProblems) => {
      const [first] = similarProblems;
      const risk = similarProblems.find((one) => one.risk)?.risk;
      const span = visibleSpanOf(first, machine);
      const problem: LintProblem = {
        id: mask(problemKey(first)),
        rule: first.rule,
        setting: first.setting && mask(first.setting),
        severity: similarProblems.every(({ isUncertain }) => isUncertain) ? 'warning' : 'error',
        what: maskText(first.what(joinServiceNames(similarProblems.map(({ member }) => member)))),
        place: filePositionOf(span, setup.contentOf(span.file)),
        services: [...new Set(similarProblems.map(({ member }) => serviceNameOf(member)))],
        mayBeFixed: similarProblems.some(canBePatched),
        fixIsSafe: similarProblems.every(hasSafeFix),
        risk: risk && maskText(risk),
        cure: [...describeFixes(similarProblems, setup), ...(risk ? [risk] : [])].map(maskText),
      };
      this.#problemsByLintProblem.set(problem, similarProblems);
      return problem;
    });

    const unchecked = mergeByService(firstOfEach(check.unchecked, (one) => render(one)));
    const misplacedServices = setup.projects.flatMap(({ roots }) => roots.flatMap(describeMisplacedServices));
    return {
      problems: problems.toSorted(
        ({ place: a }, { place: b }) =>
          a.file.localeCompare(b.file) || a.line - b.line || a.column - b.column,
      ),
      notChecked: [...unchecked, ...misplacedServices].map(maskText),
      ignored: new Set(check.ignored.map(groupKeyOf)).size,
      services: [...new Set(checkedMembersOf(check).map(serviceNameOf))],
    };
  }

  /** The problems that showed only in the course of a fix. Their lines have moved since, so each is shown at its service. */
  #uncoveredProblems({ fixedProblems, draft }: FixResult): LintProblem[] {
    const { setup } = this;
    const knownKeys = new Set(this.#check.problems.map(problemKey));
    const problems = fixedProblems
      .filter((one) => !knownKeys.has(problemKey(one)))
      .flatMap((problem) => {
        const member = findMember(setup, problem.member.service);
        return member ? { ...problem, member, span: undefined, changes: [], advice: undefined } : [];
      });
    const mask = createPasswordMask([draft.setup]);
    return this.#toLintResult({ ...this.#check, problems }, setup).problems.map((one) => ({
      ...one,
      id: mask(one.id),
      what: maskTextArgs(one.what, mask),
    }));
  }
}

/** Services that share a warning may each need other advice, such as their own port. */
const describeFixes = (similarProblems: readonly ComposeProblem[], setup: ComposeSetup): Text[] =>
  groupBy(similarProblems, ({ changes, advice }) =>
    changes.length === 0 && advice ? render(advice) : '',
  ).flatMap((sameAdvice) => describeManualFix(sameAdvice, setup));
