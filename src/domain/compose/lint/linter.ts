/** Judges a project's files by the checks of the next start, without the evidence of any server. */
import { placeOf } from '../../startup/traced';
import { render, type Text, text } from '../../text';
import { groupBy } from '../../util/group-by';
import {
  type HostInterface,
  keepsData,
  keyOf,
  type LiveState,
  nameOf,
  namesOf,
  type Problem,
  withoutServers,
} from '../checks/check-context';
import type { StartCheck } from '../checks/check-start';
import { type Cured, canBePatched, cure } from '../cure';
import { byHand, type FileFacts, joinedByService, patchOf, shownSpan } from '../describe-problems';
import { type Draft, Editor } from '../edit/apply-changes';
import { maskedText, passwordMask } from '../passwords';
import { hasGap } from '../read/interpolate';
import { UnreadableFile } from '../read/limits';
import { UnknownPath } from '../read/load';
import type { Machine, Project, ProjectLabels } from '../read/project';
import type { LintRule } from '../rules';
import { isServer, type Member, memberOf, readSetup, type Setup, type SetupSources } from '../setup';
import { checkFiles, type FilesCheck } from './check-files';
import { fixTitle } from './fix-title';
import type { LintFix, LintProblem, LintResult } from './lint-result';

export interface LintSettings {
  readonly ignore: readonly LintRule[];
  readonly hostInterfaces: readonly HostInterface[];
}

/**
 * Compose rejects a YAML file that is not valid UTF-8 or UTF-16, even if only a comment is affected. Only the linter
 * refuses such a file, because the servers of a running project can still be diagnosed with it.
 * @throws UnreadableFile
 */
function refuseOtherEncodings({ projects, machine }: Setup): void {
  for (const file of projects.flatMap(({ composeFiles }) => composeFiles)) {
    const start = machine.invalidUtf8At?.(file);
    if (start === undefined) continue;
    throw new UnreadableFile(
      text('{0} is not saved as UTF-8, so Compose rejects it', file),
      { file, start, end: start + 1 },
      machine.read(file) ?? '',
      'save it as UTF-8',
    );
  }
}

const judgedIn = ({ groups }: StartCheck): Member[] =>
  groups.flatMap(({ members, helpers }) => [...members, ...helpers]);

export class Linter {
  readonly result: LintResult;
  readonly #sources: SetupSources;
  readonly #live: LiveState;
  readonly #original: Draft;
  readonly #check: FilesCheck;
  /** Each shown problem stands for one of each of its services. */
  readonly #parts = new WeakMap<LintProblem, readonly Problem[]>();
  readonly #fixed = new WeakMap<LintFix, Setup>();

  /** @throws Failure if a file cannot be read */
  constructor(
    labels: ProjectLabels,
    private readonly machine: Machine & FileFacts,
    { ignore, hostInterfaces }: LintSettings,
  ) {
    this.#sources = {
      projects: [{ ...labels, isCheckout: true }],
      containers: [],
      nodes: [],
      machine,
      resolved: [],
    };
    this.#live = { ...withoutServers(hostInterfaces), ignored: ignore };
    this.#original = { setup: readSetup(this.#sources), files: new Map() };
    refuseOtherEncodings(this.#original.setup);
    this.#check = checkFiles(this.#original.setup, this.#live);
    const failure = judgedIn(this.#check).find(({ service }) => service.failure)?.service.failure;
    if (failure && !(failure instanceof UnknownPath)) throw failure;
    this.result = this.#resultOf(this.#check, this.#original.setup);
  }

  /** @param only one of the result's problems; by default, all */
  fix(only?: LintProblem): LintFix | undefined {
    const keys = only && new Set(this.#parts.get(only)?.map(keyOf));
    const cured = cure(
      new Editor(this.#sources, this.machine.mayWrite),
      this.#original,
      this.#check,
      ({ setup }) => checkFiles(setup, this.#live),
      (problem) => keys?.has(keyOf(problem)) ?? true,
    );
    const patch = patchOf(this.#original, cured.draft, this.machine);
    if (!patch) return undefined;
    const { setup } = cured.draft;
    const left = new Set(cured.check.problems.map(keyOf));
    const mask = passwordMask([this.#original.setup, setup]);
    const isGone = (one: LintProblem) => !this.#parts.get(one)?.some((part) => left.has(keyOf(part)));
    const fix: LintFix = {
      files: patch.files,
      diff: patch.diff,
      title: maskedText(fixTitle(cured.made, this.#original.setup), mask),
      fixed: [...this.result.problems.filter(isGone), ...this.#uncovered(cured)],
      result: this.#resultOf(cured.check, setup, cured),
      cautions: this.#cautions(cured),
    };
    this.#fixed.set(fix, setup);
    return fix;
  }

  /** The project, with the profiles that start what was not checked. */
  get project(): Project {
    return { ...(this.#original.setup.projects[0] as Project), profiles: this.#check.uncheckedProfiles };
  }

  /** Whether the files lack something that Compose may insist on, or have a service that cannot be read. */
  get isIncomplete(): boolean {
    return this.#original.setup.members.some(
      ({ service }) =>
        service.failure || service.missingEnvFile || [...service.meaning.values()].some(hasGap),
    );
  }

  /** Hides the passwords of the project, before and after one of its fixes. */
  maskFor(fix: LintFix): (text: string) => string {
    const { setup } = this.#original;
    return passwordMask([setup, this.#fixed.get(fix) ?? setup]);
  }

  /** @param cured set if the problems are those that a fix has left */
  #resultOf(check: StartCheck, setup: Setup, cured?: Cured): LintResult {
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
      const span = shownSpan(first, machine);
      const problem: LintProblem = {
        id: mask(keyOf(first)),
        rule: first.rule,
        setting: first.setting && mask(first.setting),
        severity: alike.every(({ isUncertain }) => isUncertain) ? 'warning' : 'error',
        what: masked(first.what(namesOf(alike.map(({ member }) => member)))),
        place: placeOf(span, machine.read(span.file) ?? ''),
        services: [...new Set(alike.map(({ member }) => nameOf(member)))],
        mayBeFixed: alike.some(canBePatched),
        cure: byHand(alike, setup, this.machine, cured?.harms.get(keyOf(first))).map(masked),
      };
      this.#parts.set(problem, alike);
      return problem;
    });

    return {
      problems: problems.toSorted(
        ({ place: a }, { place: b }) =>
          a.file.localeCompare(b.file) || a.line - b.line || a.column - b.column,
      ),
      notChecked: joinedByService(groupBy(check.unchecked, (one) => render(one)).map(([one]) => one)).map(
        masked,
      ),
      ignored: new Set(check.ignored.map(identity)).size,
      services: [...new Set(judgedIn(check).map(nameOf))],
    };
  }

  /** The problems that showed only in the course of a fix. Their lines have moved since, so each is shown at its service. */
  #uncovered({ solved, draft }: Cured): LintProblem[] {
    const { setup } = this.#original;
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

  #cautions({ draft, check }: Cured): Text[] {
    const { members, projects } = draft.setup;
    const left = new Set(check.problems.map(keyOf));
    const connected = this.#check.problems
      .filter((one) => CONNECTING.includes(one.rule) && !left.has(keyOf(one)))
      .flatMap(({ member }) => members.filter((one) => nameOf(one) === nameOf(member)))
      .filter(isServer)
      .filter((one) => !one.start.isSentinel && keepsData(one));
    const changed = [...draft.files.keys()].filter((file) => !projects[0]?.inputFiles.includes(file));
    const isBuiltIn = changed.some((file) =>
      members.some(
        ({ service }) => service.build && !service.mounts.some(({ source }) => file.startsWith(source)),
      ),
    );
    const subnetsOf = (setup: Setup) => JSON.stringify(setup.projects[0]?.networks);
    return [
      ...(connected.length > 0
        ? [
            text(
              'If {0} has saved keys of its own, it loses them once it replicates its master. Back them up before the next start.',
              namesOf(connected),
            ),
          ]
        : []),
      ...(isBuiltIn
        ? [text('If an image contains a changed file, start with “docker compose up --build”.')]
        : []),
      ...(subnetsOf(draft.setup) === subnetsOf(this.#original.setup)
        ? []
        : [
            text(
              'A project that has run needs “docker compose down” to get its new subnet. That deletes the keys that are on no named volume.',
            ),
          ]),
    ];
  }
}

/** The rules whose fix may make a server replicate. */
const CONNECTING: readonly LintRule[] = [
  'master-address',
  'missing-replicaof',
  'no-shared-network',
  'masterauth',
  'missing-file',
  'unused-config',
  'line-break',
];
