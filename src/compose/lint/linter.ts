/** Judges a project's files by the checks of the next start, without the evidence of any server. */

import { render, type Text, text } from '../../core/model/text';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { filePositionOf } from '../../core/startup/traced';
import {
  composeProblemKey,
  type HostInterface,
  type LiveTopologyState,
  stateWithoutServers,
} from '../checks/check-context';
import type { StartCheckResult } from '../checks/check-start';
import {
  describeRejectedChar,
  strayCharName,
  strayCharsRejectedByCompose,
} from '../checks/invisible-characters';
import { describeFixTitle } from '../describe-change';
import { buildComposePatch, describeManualFix, visibleProblemSpanOf } from '../describe-problems';
import { mergeTextsByService } from '../describe-start';
import type { PatchDraft } from '../edit/apply-changes';
import { membersChangedBetween } from '../edit/edit-effects';
import {
  type ComposeFixOptions,
  type ComposeFixResult,
  canBePatched,
  fixComposeProblems,
} from '../fix-problems';
import { createPasswordMask, maskTextArgs } from '../passwords';
import type { ComposeProblem } from '../problem';
import { describeMisplacedServices } from '../read/file-layout';
import { UnreadableFileFailure } from '../read/limits';
import { UnknownPathFailure } from '../read/load';
import type { ComposeProject, ComposeProjectLabels, EditableComposeFileSystem } from '../read/model';
import type { LintRule } from '../rules';
import {
  type ComposeMember,
  type ComposeSetup,
  type ComposeSources,
  findMemberOfService,
  joinServiceNames,
  readComposeSetup,
  serviceNameOf,
} from '../setup';
import { cautionsOfFix } from './cautions';
import { checkProjectFiles, type ProjectFilesCheckResult } from './check-files';
import { hasSafeFix } from './fix-risk';
import type { LintFix, LintFixAttempt, LintFixScope, LintProblem, LintResult } from './lint-result';

export interface LintSettings {
  readonly ignore: readonly LintRule[];
  readonly hostInterfaces: readonly HostInterface[];
}

/**
 * Compose rejects a YAML file that is not valid UTF-8 or UTF-16, even if only a comment is affected. Only the linter
 * refuses such a file, because the servers of a running project can still be diagnosed with it.
 * @throws UnreadableFileFailure
 */
function refuseOtherEncodings({ projects, fileSystem: machine, contentOf }: ComposeSetup): void {
  for (const file of projects.flatMap(({ composeFiles }) => composeFiles)) {
    const start = machine.invalidUtf8At?.(file);
    if (start === undefined) continue;
    const what = text('{0} is not saved as UTF-8, so Compose rejects it', file);
    throw new UnreadableFileFailure(
      what,
      { file, start, end: start + 1 },
      contentOf(file),
      'save it as UTF-8',
    );
  }
}

/** Without a server to judge, no problem could say that Compose rejects the project. @throws UnreadableFileFailure */
function refuseInvisibleCharacters(setup: ComposeSetup): void {
  const [strayChar] = strayCharsRejectedByCompose(setup);
  if (strayChar)
    throw new UnreadableFileFailure(
      describeRejectedChar(strayCharName(strayChar, setup)),
      strayChar,
      setup.contentOf(strayChar.file),
    );
}

const checkedMembersOf = ({ groups }: StartCheckResult): ComposeMember[] =>
  groups.flatMap(({ members, setupHelpers }) => [...members, ...setupHelpers]);

export class ComposeLinter {
  readonly result: LintResult;
  readonly setup: ComposeSetup;
  readonly #sources: ComposeSources;
  readonly #liveState: LiveTopologyState;
  readonly #check: ProjectFilesCheckResult;
  /** Each shown problem stands for one of each of its services. */
  readonly #problemsByLintProblem = new WeakMap<LintProblem, readonly ComposeProblem[]>();
  readonly #setupsAfterFix = new WeakMap<LintFix, ComposeSetup>();

  /** @throws Failure if a file cannot be read */
  constructor(
    labels: ComposeProjectLabels,
    machine: EditableComposeFileSystem,
    { ignore, hostInterfaces }: LintSettings,
  ) {
    this.#sources = {
      projects: [{ ...labels, isFreshCheckout: true }],
      containers: [],
      nodes: [],
      fileSystem: machine,
      servicesResolvedByCompose: [],
    };
    this.#liveState = { ...stateWithoutServers(hostInterfaces), ignoredRules: ignore };
    this.setup = readComposeSetup(this.#sources);
    refuseOtherEncodings(this.setup);
    this.#check = checkProjectFiles(this.setup, this.#liveState);
    if (checkedMembersOf(this.#check).length === 0) refuseInvisibleCharacters(this.setup);
    const failure = checkedMembersOf(this.#check).find(({ service }) => service.readFailure)?.service
      .readFailure;
    if (failure && !(failure instanceof UnknownPathFailure)) throw failure;
    this.result = this.#toLintResult(this.#check, this.setup);
  }

  planFix(
    scope: LintFixScope,
    {
      findRejectionReason,
      stopsAtFirstFix,
    }: Pick<ComposeFixOptions, 'findRejectionReason' | 'stopsAtFirstFix'> = {},
  ): LintFixAttempt {
    const fixResult = fixComposeProblems(this.#sources, this.setup, this.#check, {
      checkSetup: (setup) => checkProjectFiles(setup, this.#liveState),
      mayFix: this.#problemFilterFor(scope),
      fixesInBatches: !stopsAtFirstFix,
      findRejectionReason: (draft) =>
        (scope === 'safe' ? this.#describeChangeToOtherServices(draft) : undefined) ??
        findRejectionReason?.(draft),
      stopsAtFirstFix,
    });
    const mask = createPasswordMask([this.setup, fixResult.draft.setup]);
    const withheld = new Map<string, Text>();
    for (const key of fixResult.checkResult.problems.map(composeProblemKey)) {
      const harm = fixResult.harmsByProblemKey.get(key);
      const obstacle = fixResult.obstaclesByProblemKey.get(key);
      const why = harm
        ? text('This is not fixed, because then {0}.', harm)
        : obstacle && text('This is not fixed, because {0}.', obstacle);
      if (why) withheld.set(mask(key), maskTextArgs(why, mask));
    }
    return { fix: this.#toLintFix(fixResult, mask), withheldReasons: withheld };
  }

  #problemFilterFor(scope: LintFixScope): (problem: ComposeProblem) => boolean {
    if (scope === 'all') return () => true;
    if (scope === 'safe') return hasSafeFix;
    const keys = new Set(this.#problemsByLintProblem.get(scope)?.map(composeProblemKey));
    const initialProblemKeys = new Set(this.#check.problems.map(composeProblemKey));
    // A sentinel that is given its master's name must also be allowed to resolve it.
    return (problem) =>
      keys.has(composeProblemKey(problem)) ||
      (problem.rule === 'sentinel-resolve-hostnames' && !initialProblemKeys.has(composeProblemKey(problem)));
  }

  /** A corrected variable also reaches the other services that use it. */
  #describeChangeToOtherServices({ setup }: PatchDraft): Text | undefined {
    const checkedMembers = new Set(checkedMembersOf(this.#check));
    const changedOtherMembers = membersChangedBetween(this.setup, setup).filter(
      (one) => !checkedMembers.has(one),
    );
    return changedOtherMembers.length > 0
      ? text('the edit would also change {0}', joinServiceNames(changedOtherMembers))
      : undefined;
  }

  #toLintFix(fixResult: ComposeFixResult, mask: (text: string) => string): LintFix | undefined {
    const patch = buildComposePatch(this.setup, fixResult.draft);
    if (!patch) return undefined;
    const { setup } = fixResult.draft;
    const remainingKeys = new Set(fixResult.checkResult.problems.map(composeProblemKey));
    const isGone = (one: LintProblem) =>
      !this.#problemsByLintProblem.get(one)?.some((part) => remainingKeys.has(composeProblemKey(part)));
    const appliedChanges = fixResult.fixedProblems.flatMap(({ changes }) => changes);
    const fix: LintFix = {
      patchedFiles: patch.patchedFiles,
      diff: patch.diff,
      title: maskTextArgs(describeFixTitle(appliedChanges, this.setup), mask),
      fixedProblems: [...this.result.problems.filter(isGone), ...this.#problemsRevealedByFix(fixResult)],
      resultAfterFix: this.#toLintResult(fixResult.checkResult, setup),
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

  #toLintResult(check: StartCheckResult, setup: ComposeSetup): LintResult {
    const { fileSystem: machine } = setup;
    const mask = createPasswordMask([setup]);
    const maskText = (one: Text): Text => maskTextArgs(one, mask);
    // Each error is marked where it has to be corrected. A warning is said once, however many services have it.
    const groupKeyOf = (one: ComposeProblem): string => {
      const { file, start } = visibleProblemSpanOf(one, machine);
      return `${one.rule} ${render(one.describeForServices(''))} ${one.isUncertain ? '' : `${file} ${start}`}`;
    };
    const problems = groupBy(check.problems, groupKeyOf).map((similarProblems) => {
      const [first] = similarProblems;
      const risk = similarProblems.find((one) => one.fixRisk)?.fixRisk;
      const span = visibleProblemSpanOf(first, machine);
      const problem: LintProblem = {
        id: mask(composeProblemKey(first)),
        rule: first.rule,
        setting: first.setting && mask(first.setting),
        severity: similarProblems.every(({ isUncertain }) => isUncertain) ? 'warning' : 'error',
        message: maskText(
          first.describeForServices(joinServiceNames(similarProblems.map(({ member }) => member))),
        ),
        position: filePositionOf(span, setup.contentOf(span.file)),
        services: [...new Set(similarProblems.map(({ member }) => serviceNameOf(member)))],
        mayBeFixed: similarProblems.some(canBePatched),
        fixIsSafe: similarProblems.every(hasSafeFix),
        fixRisk: risk && maskText(risk),
        fixInstructions: [...describeFixes(similarProblems, setup), ...(risk ? [risk] : [])].map(maskText),
      };
      this.#problemsByLintProblem.set(problem, similarProblems);
      return problem;
    });

    const unchecked = mergeTextsByService(firstOfEach(check.notChecked, (one) => render(one)));
    const misplacedServices = setup.projects.flatMap(({ yamlRoots }) =>
      yamlRoots.flatMap(describeMisplacedServices),
    );
    return {
      problems: problems.toSorted(
        ({ position: a }, { position: b }) =>
          a.file.localeCompare(b.file) || a.line - b.line || a.column - b.column,
      ),
      notChecked: [...unchecked, ...misplacedServices].map(maskText),
      ignoredCount: new Set(check.ignoredProblems.map(groupKeyOf)).size,
      redisServiceNames: [...new Set(checkedMembersOf(check).map(serviceNameOf))],
    };
  }

  /** The problems that showed only in the course of a fix. Their lines have moved since, so each is shown at its service. */
  #problemsRevealedByFix({ fixedProblems, draft }: ComposeFixResult): LintProblem[] {
    const { setup } = this;
    const initialProblemKeys = new Set(this.#check.problems.map(composeProblemKey));
    const problems = fixedProblems
      .filter((one) => !initialProblemKeys.has(composeProblemKey(one)))
      .flatMap((problem) => {
        const member = findMemberOfService(setup, problem.member.service);
        return member ? { ...problem, member, span: undefined, changes: [], advice: undefined } : [];
      });
    const mask = createPasswordMask([draft.setup]);
    return this.#toLintResult({ ...this.#check, problems }, setup).problems.map((one) => ({
      ...one,
      id: mask(one.id),
      message: maskTextArgs(one.message, mask),
    }));
  }
}

/** Services that share a warning may each need other advice, such as their own port. */
const describeFixes = (similarProblems: readonly ComposeProblem[], setup: ComposeSetup): Text[] =>
  groupBy(similarProblems, ({ changes, advice }) =>
    changes.length === 0 && advice ? render(advice) : '',
  ).flatMap((sameAdvice) => describeManualFix(sameAdvice, setup));
