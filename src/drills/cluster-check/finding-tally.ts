import {
  type Bytes,
  fitsPattern,
  keyName,
  patternOf,
  sharedTag,
  slotOf,
  stemOf,
  strayKey,
} from '../../core/model/slots/key-names';
import { bullQueueOf } from '../programs/bullmq';
import {
  type ClusterFinding,
  findingId,
  type Incident,
  idOfEntry,
  OUTCOMES,
  type Rule,
  type Sender,
} from './finding';
import { clientWithoutMulti, isSplittable, needsOneSlot, outcomeOf, ownerOf } from './libraries';

const ABOUT_SLOTS: readonly Rule[] = ['cross-slot', 'transaction', 'pipeline', 'watch', 'undeclared-key'];

const MAX_PATTERNS = 4;
const MAX_PROGRAMS = 4;

/** More findings than this with the same first parts become one: their ids are words, as in `user:alice`. */
const MAX_PER_STEM = 4;

/** Beyond this many first parts for a command, the rest is counted under `*`. */
const MAX_STEMS = 20;

/** Findings whose keys begin alike. */
interface Family {
  readonly byPatterns: Map<string, ClusterFinding>;
  isMerged: boolean;
}

interface Accepted {
  readonly entry: string;
  readonly command: string;
  readonly patterns: readonly string[];
  isUsed: boolean;
}

const distinct = (words: readonly string[]): string[] => [...new Set(words)].sort();

/** Groups incidents by command and key pattern. Its size does not depend on the number of incidents or keys. */
export class FindingTally {
  readonly #accepted: readonly Accepted[];
  readonly #byCommand = new Map<string, Map<string, Family>>();

  /** @param accepted each a command, followed by patterns that all its keys must fit, if any */
  constructor(accepted: readonly string[]) {
    this.#accepted = accepted.map((entry) => {
      const [command = '', ...patterns] = idOfEntry(entry.trim()).split(/\s+/);
      return { entry, command: command.toUpperCase().replace('EVALSHA', 'EVAL'), patterns, isUsed: false };
    });
  }

  add(incident: Incident): void {
    const names = [...new Set(incident.keys)].map(keyName);
    const finding = findingOf(incident, names, this.#accepts(incident.command, names));
    const { outcome, rule, command, owner, accepted } = finding;
    const kind = [outcome, rule, command, owner, finding.clientWithoutMulti, accepted].join();
    const families = this.#byCommand.get(kind) ?? new Map<string, Family>();
    const own = distinct(names.map(stemOf));
    const fits = own.length <= MAX_PATTERNS && (families.size < MAX_STEMS || families.has(own.join(' ')));
    const stems = fits ? own : ['*'];
    const family: Family = families.get(stems.join(' ')) ?? { byPatterns: new Map(), isMerged: false };
    this.#byCommand.set(kind, families.set(stems.join(' '), family));

    const { byPatterns } = family;
    const isCoarse =
      family.isMerged || !fits || needsOneSlot(owner) || finding.patterns.length > MAX_PATTERNS;
    const patterns = isCoarse ? stems : finding.patterns;
    const before = byPatterns.get(patterns.join(' '));
    byPatterns.set(patterns.join(' '), before ? merged(before, finding) : { ...finding, patterns });
    if (byPatterns.size <= MAX_PER_STEM) return;
    const all = [...byPatterns.values()].reduce(merged);
    byPatterns.clear();
    byPatterns.set(stems.join(' '), { ...all, patterns: stems });
    family.isMerged = true;
  }

  /** The worst first, then the most frequent. */
  get findings(): ClusterFinding[] {
    const rank = ({ outcome }: ClusterFinding): number => OUTCOMES.indexOf(outcome);
    const all = [...this.#byCommand.values()]
      .flatMap((families) => [...families.values()].flatMap(({ byPatterns }) => [...byPatterns.values()]))
      .sort(
        (a, b) => rank(a) - rank(b) || b.count - a.count || findingId(a).localeCompare(findingId(b), 'en'),
      );
    return withAgreeingTags(all);
  }

  get unused(): string[] {
    return this.#accepted.filter(({ isUsed }) => !isUsed).map(({ entry }) => entry);
  }

  /** Compares the keys themselves, so that an entry means the same however a run's findings are grouped. */
  #accepts(command: string, names: readonly string[]): boolean {
    const covers = ({ patterns }: Accepted): boolean =>
      patterns.length === 0 || names.every((name) => patterns.some((pattern) => fitsPattern(name, pattern)));
    const matching = this.#accepted.filter((entry) => entry.command === command && covers(entry));
    for (const entry of matching) entry.isUsed = true;
    return matching.length > 0;
  }
}

function findingOf(incident: Incident, names: readonly string[], accepted: boolean): ClusterFinding {
  const { rule, command, keys, sender } = incident;
  const isAboutSlots = ABOUT_SLOTS.includes(rule);
  // Queues that have hash tags of their own may share a connection, so their commands arrive together.
  const isTaggedBatch = rule === 'pipeline' && names.some((name) => name.includes('{'));
  const owner = isAboutSlots && !isTaggedBatch ? ownerOf(names) : undefined;
  const example = isAboutSlots ? exampleOf(keys) : [];
  return {
    outcome: outcomeOf(incident, owner),
    rule,
    command,
    patterns: distinct(rule === 'database' || rule === 'notifications' ? names : names.map(patternOf)),
    count: 1,
    programs: [programOf(sender)].filter(Boolean),
    example: example.map((key) => ({ key: keyName(key), slot: slotOf(key) })),
    hashTag: example.length > 1 && !owner && rule !== 'pipeline' ? sharedTag(names) : undefined,
    owner,
    clientWithoutMulti: command === 'MULTI' ? clientWithoutMulti(sender) : undefined,
    isCleanup: false,
    accepted,
  };
}

/** Two keys in different slots, and one for each further pattern. */
function exampleOf(keys: readonly Bytes[]): Bytes[] {
  const example = [keys[0], strayKey(keys)].filter((key) => key !== undefined);
  const shown = new Set(example.map((key) => patternOf(keyName(key))));
  for (const key of keys) {
    if (example.length < 2 || example.length === MAX_PATTERNS) break;
    const pattern = patternOf(keyName(key));
    if (!shown.has(pattern)) example.push(key);
    shown.add(pattern);
  }
  return example;
}

function programOf({ name, library }: Sender): string {
  const [shown, client] = [bullQueueOf(name)?.queue ?? name, library].map((words) => words.slice(0, 60));
  return shown && client ? `${shown} (${client})` : `${shown}${client}`;
}

function merged(first: ClusterFinding, next: ClusterFinding): ClusterFinding {
  // Say one call uses user:1 and cart:1, and the next user:1 and cart:2. Then the id as a hash tag would not fix both.
  const { example, hashTag } = first.hashTag?.spreads && next.hashTag?.spreads === false ? next : first;
  const programs = distinct([...first.programs, ...next.programs]).slice(0, MAX_PROGRAMS);
  return { ...first, count: first.count + next.count, programs, example, hashTag };
}

const keysOf = ({ example }: ClusterFinding): string[] => example.map(({ key }) => key);

const covers = (finding: ClusterFinding, key: string): boolean =>
  keysOf(finding).includes(key) ||
  finding.patterns.some((pattern) => pattern !== '*' && fitsPattern(key, pattern));

const overlap = (a: ClusterFinding, b: ClusterFinding): boolean =>
  a !== b && (keysOf(a).some((key) => covers(b, key)) || keysOf(b).some((key) => covers(a, key)));

/** A key can have only one name, so findings that share keys must not suggest different hash tags. */
function withAgreeingTags(findings: readonly ClusterFinding[]): ClusterFinding[] {
  const tagged = findings.filter(({ hashTag }) => hashTag);
  // A finding that the user has accepted must not force the keys of the others into one slot.
  const ofAll = agreeingTags(tagged);
  const ofOpen = agreeingTags(tagged.filter(({ accepted }) => !accepted));
  return findings.map((one) => {
    const tags = one.accepted ? ofAll : ofOpen;
    return tags.has(one) ? { ...one, hashTag: tags.get(one) } : one;
  });
}

/** The tags that have to change. */
function agreeingTags(tagged: readonly ClusterFinding[]): Map<ClusterFinding, ClusterFinding['hashTag']> {
  // A command that can be split must not force the keys of others into one slot.
  const split = tagged.filter(
    (one) =>
      isSplittable(one.command) && !one.hashTag?.spreads && tagged.some((other) => overlap(one, other)),
  );
  const tags = new Map<ClusterFinding, ClusterFinding['hashTag']>(split.map((one) => [one, undefined]));
  const open = new Set(tagged.filter((one) => !tags.has(one)));
  for (const first of open) {
    const group = [first];
    open.delete(first);
    for (const member of group)
      group.push(...[...open].filter((other) => overlap(member, other) && open.delete(other)));
    if (group.length === 1 || group.every(({ hashTag }) => hashTag?.spreads)) continue;
    const { tag } = sharedTag(group.flatMap(keysOf));
    for (const member of group) tags.set(member, { tag, spreads: false });
  }
  return tags;
}
