/** Judges a project's files by the checks of the next start, without the evidence of any server. */

import { render, type Text, text } from '../../core/model/text';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { placeOf } from '../../core/startup/traced';
import {
  type HostInterface,
  keyOf,
  type LiveState,
  type Problem,
  withoutServers,
} from '../checks/check-context';
import type { StartCheck } from '../checks/check-start';
import { rejectedFor, rejectedSlips, slipName } from '../checks/invisible-characters';
import { type Cured, canBePatched, cure, type Treatment } from '../cure';
import { fixTitle } from '../describe-change';
import { byHand, patchOf, shownSpan } from '../describe-problems';
import { joinedByService } from '../describe-start';
import type { Draft } from '../edit/apply-changes';
import { changedMembers } from '../edit/edit-effects';
import { maskedText, passwordMask } from '../passwords';
import { strayServices } from '../read/file-layout';
import { UnreadableFile } from '../read/limits';
import { UnknownPath } from '../read/load';
import type { Project, ProjectLabels, UserFiles } from '../read/model';
import type { LintRule } from '../rules';
import { type Member, memberOf, nameOf, namesOf, readSetup, type Setup, type SetupSources } from '../setup';
import { cautionsOf } from './cautions';
import { checkFiles, type FilesCheck } from './check-files';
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
function refuseOtherEncodings({ projects, machine, contentOf }: Setup): void {
  for (const file of projects.flatMap(({ composeFiles }) => composeFiles)) {
    const start = machine.invalidUtf8At?.(file);
    if (start === undefined) continue;
    const what = text('{0} is not saved as UTF-8, so Compose rejects it', file);
    throw new UnreadableFile(what, { file, start, end: start + 1 }, contentOf(file), 'save it as UTF-8');
  }
}

/** Without a server to judge, no problem could say that Compose rejects the project. @throws UnreadableFile */
function refuseInvisible(setup: Setup): void {
  const [slip] = rejectedSlips(setup);
  if (slip) throw new UnreadableFile(rejectedFor(slipName(slip, setup)), slip, setup.contentOf(slip.file));
}

const judgedIn = ({ groups }: StartCheck): Member[] =>
  groups.flatMap(({ members, helpers }) => [...members, ...helpers]);

export class Linter {
  readonly result: LintResult;
  readonly setup: Setup;
  readonly #sources: SetupSources;
  readonly #live: LiveState;
  readonly #check: FilesCheck;
  /** Each shown problem stands for one of each of its services. */
  readonly #parts = new WeakMap<LintProblem, readonly Problem[]>();
  readonly #fixed = new WeakMap<LintFix, Setup>();

  /** @throws Failure if a file cannot be read */
  constructor(labels: ProjectLabels, machine: UserFiles, { ignore, hostInterfaces }: LintSettings) {
    this.#sources = {
      projects: [{ ...labels, isCheckout: true }],
      containers: [],
      nodes: [],
      machine,
      resolved: [],
    };
    this.#live = { ...withoutServers(hostInterfaces), ignored: ignore };
    this.setup = readSetup(this.#sources);
    refuseOtherEncodings(this.setup);
    this.#check = checkFiles(this.setup, this.#live);
    if (judgedIn(this.#check).length === 0) refuseInvisible(this.setup);
    const failure = judgedIn(this.#check).find(({ service }) => service.failure)?.service.failure;
    if (failure && !(failure instanceof UnknownPath)) throw failure;
    this.result = this.#resultOf(this.#check, this.setup);
  }

  attempt(
    scope: FixScope,
    { objection, stopsAtFirst }: Pick<Treatment, 'objection' | 'stopsAtFirst'> = {},
  ): FixAttempt {
    const cured = cure(this.#sources, this.setup, this.#check, {
      checked: (setup) => checkFiles(setup, this.#live),
      mayCure: this.#wantedIn(scope),
      inBatches: !stopsAtFirst,
      objection: (draft) =>
        (scope === 'safe' ? this.#changedApplication(draft) : undefined) ?? objection?.(draft),
      stopsAtFirst,
    });
    const mask = passwordMask([this.setup, cured.draft.setup]);
    const withheld = new Map<string, Text>();
    for (const key of cured.check.problems.map(keyOf)) {
      const harm = cured.harms.get(key);
      const obstacle = cured.obstacles.get(key);
      const why = harm
        ? text('This is not fixed, because then {0}.', harm)
        : obstacle && text('This is not fixed, because {0}.', obstacle);
      if (why) withheld.set(mask(key), maskedText(why, mask));
    }
    return { fix: this.#fixOf(cured, mask), withheld };
  }

  #wantedIn(scope: FixScope): (problem: Problem) => boolean {
    if (scope === 'all') return () => true;
    if (scope === 'safe') return hasSafeFix;
    const keys = new Set(this.#parts.get(scope)?.map(keyOf));
    const known = new Set(this.#check.problems.map(keyOf));
    // A sentinel that is given its master's name must also be allowed to resolve it.
    return (one) =>
      keys.has(keyOf(one)) || (one.rule === 'sentinel-resolve-hostnames' && !known.has(keyOf(one)));
  }

  /** A corrected variable also reaches the other services that use it. */
  #changedApplication({ setup }: Draft): Text | undefined {
    const judged = new Set(judgedIn(this.#check));
    const changed = changedMembers(this.setup, setup).filter((one) => !judged.has(one));
    return changed.length > 0 ? text('the edit would also change {0}', namesOf(changed)) : undefined;
  }

  #fixOf(cured: Cured, mask: (text: string) => string): LintFix | undefined {
    const patch = patchOf(this.setup, cured.draft);
    if (!patch) return undefined;
    const { setup } = cured.draft;
    const left = new Set(cured.check.problems.map(keyOf));
    const isGone = (one: LintProblem) => !this.#parts.get(one)?.some((part) => left.has(keyOf(part)));
    const made = cured.solved.flatMap(({ changes }) => changes);
    const fix: LintFix = {
      files: patch.files,
      diff: patch.diff,
      title: maskedText(fixTitle(made, this.setup), mask),
      fixed: [...this.result.problems.filter(isGone), ...this.#uncovered(cured)],
      result: this.#resultOf(cured.check, setup),
      cautions: cautionsOf(this.#check, this.setup, cured),
    };
    this.#fixed.set(fix, setup);
    return fix;
  }

  /** The project as it is read after one of its fixes. */
  setupAfter(fix: LintFix): Setup {
    return this.#fixed.get(fix) ?? this.setup;
  }

  /** The project, with the profiles that start what was not checked. */
  get project(): Project {
    return { ...(this.setup.projects[0] as Project), profiles: this.#check.uncheckedProfiles };
  }

  #resultOf(check: StartCheck, setup: Setup): LintResult {
    const { machine } = setup;
    const mask = passwordMask([setup]);
    const masked = (one: Text): Text => maskedText(one, mask);
    // Each error is marked where it has to be corrected. A warning is said once, however many services have it.
    const identity = (one: Problem): string => {
      const { file, start } = shownSpan(one, machine);
      return `${one.rule} ${render(one.what(''))} ${one.isUncertain ? '' : `${file} ${start}`}`;
    };
    const problems = groupBy(check.problems, identity).map((alike) => {
      const [first] = alike;
      const risk = alike.find((one) => one.risk)?.risk;
      const span = shownSpan(first, machine);
      const problem: LintProblem = {
        id: mask(keyOf(first)),
        rule: first.rule,
        setting: first.setting && mask(first.setting),
        severity: alike.every(({ isUncertain }) => isUncertain) ? 'warning' : 'error',
        what: masked(first.what(namesOf(alike.map(({ member }) => member)))),
        place: placeOf(span, setup.contentOf(span.file)),
        services: [...new Set(alike.map(({ member }) => nameOf(member)))],
        mayBeFixed: alike.some(canBePatched),
        fixIsSafe: alike.every(hasSafeFix),
        risk: risk && masked(risk),
        cure: [...cureOf(alike, setup), ...(risk ? [risk] : [])].map(masked),
      };
      this.#parts.set(problem, alike);
      return problem;
    });

    const unchecked = joinedByService(firstOfEach(check.unchecked, (one) => render(one)));
    const strays = setup.projects.flatMap(({ roots }) => roots.flatMap(strayServices));
    return {
      problems: problems.toSorted(
        ({ place: a }, { place: b }) =>
          a.file.localeCompare(b.file) || a.line - b.line || a.column - b.column,
      ),
      notChecked: [...unchecked, ...strays].map(masked),
      ignored: new Set(check.ignored.map(identity)).size,
      services: [...new Set(judgedIn(check).map(nameOf))],
    };
  }

  /** The problems that showed only in the course of a fix. Their lines have moved since, so each is shown at its service. */
  #uncovered({ solved, draft }: Cured): LintProblem[] {
    const { setup } = this;
    const known = new Set(this.#check.problems.map(keyOf));
    const problems = solved
      .filter((one) => !known.has(keyOf(one)))
      .flatMap((one) => {
        const member = memberOf(setup, one.member.service);
        return member ? { ...one, member, span: undefined, changes: [], advice: undefined } : [];
      });
    const mask = passwordMask([draft.setup]);
    return this.#resultOf({ ...this.#check, problems }, setup).problems.map((one) => ({
      ...one,
      id: mask(one.id),
      what: maskedText(one.what, mask),
    }));
  }
}

/** Services that share a warning may each need other advice, such as their own port. */
const cureOf = (alike: readonly Problem[], setup: Setup): Text[] =>
  groupBy(alike, ({ changes, advice }) => (changes.length === 0 && advice ? render(advice) : '')).flatMap(
    (same) => byHand(same, setup),
  );
