import {
  type ByteString,
  findCrossSlotKey,
  fitsKeyPattern,
  keyPatternOf,
  keyPrefixPatternOf,
  printableKey,
  slotOfByteString,
  suggestHashTag,
} from '../../core/model/slots/key-names';
import { bullQueueOf } from '../programs/bullmq';
import {
  CLUSTER_OUTCOMES,
  type ClusterCheckRule,
  type ClusterFinding,
  type ClusterIncident,
  type CommandSender,
  clusterFindingId,
  findingIdOfAcceptedEntry,
} from './finding';
import {
  clusterOutcomeOf,
  detectKeyLibrary,
  isSplittableBySlot,
  libraryNeedsOneSlot,
  nameOfClientWithoutMulti,
} from './libraries';

const SLOT_RULES: readonly ClusterCheckRule[] = [
  'cross-slot',
  'transaction',
  'pipeline',
  'watch',
  'undeclared-key',
];

const MAX_PATTERNS = 4;
const MAX_PROGRAMS = 4;

/** More findings than this with the same first parts become one: their ids are words, as in `user:alice`. */
const MAX_FINDINGS_PER_KEY_PREFIX = 4;

/** Beyond this many first parts for a command, the rest is counted under `*`. */
const MAX_KEY_PREFIXES = 20;

/** Findings whose keys begin alike. */
interface FindingsWithSamePrefix {
  readonly byPatterns: Map<string, ClusterFinding>;
  isMerged: boolean;
}

interface AcceptedEntry {
  readonly entry: string;
  readonly command: string;
  readonly patterns: readonly string[];
  isUsed: boolean;
}

const sortedDistinct = (values: readonly string[]): string[] => [...new Set(values)].sort();

/** Groups incidents by command and key pattern. Its size does not depend on the number of incidents or keys. */
export class ClusterFindingTally {
  readonly #acceptedEntries: readonly AcceptedEntry[];
  readonly #groupsByCommand = new Map<string, Map<string, FindingsWithSamePrefix>>();

  /** @param accepted each a command, followed by patterns that all its keys must fit, if any */
  constructor(accepted: readonly string[]) {
    this.#acceptedEntries = accepted.map((entry) => {
      const [command = '', ...patterns] = findingIdOfAcceptedEntry(entry.trim()).split(/\s+/);
      return { entry, command: command.toUpperCase().replace('EVALSHA', 'EVAL'), patterns, isUsed: false };
    });
  }

  add(incident: ClusterIncident): void {
    const keyNames = [...new Set(incident.keys)].map(printableKey);
    const finding = findingOf(incident, keyNames, this.#matchAcceptedEntries(incident.command, keyNames));
    const { outcome, rule, command, keyLibrary: owner, isAccepted: accepted } = finding;
    const groupKey = [outcome, rule, command, owner, finding.clientWithoutMulti, accepted].join();
    const groupsByPrefix = this.#groupsByCommand.get(groupKey) ?? new Map<string, FindingsWithSamePrefix>();
    const incidentPrefixes = sortedDistinct(keyNames.map(keyPrefixPatternOf));
    const isWithinLimits =
      incidentPrefixes.length <= MAX_PATTERNS &&
      (groupsByPrefix.size < MAX_KEY_PREFIXES || groupsByPrefix.has(incidentPrefixes.join(' ')));
    const prefixes = isWithinLimits ? incidentPrefixes : ['*'];
    const prefixGroup: FindingsWithSamePrefix = groupsByPrefix.get(prefixes.join(' ')) ?? {
      byPatterns: new Map(),
      isMerged: false,
    };
    this.#groupsByCommand.set(groupKey, groupsByPrefix.set(prefixes.join(' '), prefixGroup));

    const { byPatterns } = prefixGroup;
    const groupsByPrefixOnly =
      prefixGroup.isMerged ||
      !isWithinLimits ||
      libraryNeedsOneSlot(owner) ||
      finding.keyPatterns.length > MAX_PATTERNS;
    const patterns = groupsByPrefixOnly ? prefixes : finding.keyPatterns;
    const existingFinding = byPatterns.get(patterns.join(' '));
    byPatterns.set(
      patterns.join(' '),
      existingFinding ? mergeFindings(existingFinding, finding) : { ...finding, keyPatterns: patterns },
    );
    if (byPatterns.size <= MAX_FINDINGS_PER_KEY_PREFIX) return;
    const combinedFinding = [...byPatterns.values()].reduce(mergeFindings);
    byPatterns.clear();
    byPatterns.set(prefixes.join(' '), { ...combinedFinding, keyPatterns: prefixes });
    prefixGroup.isMerged = true;
  }

  /** The worst first, then the most frequent. */
  get findings(): ClusterFinding[] {
    const rank = ({ outcome }: ClusterFinding): number => CLUSTER_OUTCOMES.indexOf(outcome);
    const sortedFindings = [...this.#groupsByCommand.values()]
      .flatMap((families) => [...families.values()].flatMap(({ byPatterns }) => [...byPatterns.values()]))
      .sort(
        (a, b) =>
          rank(a) - rank(b) ||
          b.count - a.count ||
          clusterFindingId(a).localeCompare(clusterFindingId(b), 'en'),
      );
    return withConsistentHashTags(sortedFindings);
  }

  get unusedAcceptedEntries(): string[] {
    return this.#acceptedEntries.filter(({ isUsed }) => !isUsed).map(({ entry }) => entry);
  }

  /** Compares the keys themselves, so that an entry means the same however a run's findings are grouped. */
  #matchAcceptedEntries(command: string, keyNames: readonly string[]): boolean {
    const covers = ({ patterns }: AcceptedEntry): boolean =>
      patterns.length === 0 ||
      keyNames.every((name) => patterns.some((pattern) => fitsKeyPattern(name, pattern)));
    const matchingEntries = this.#acceptedEntries.filter(
      (entry) => entry.command === command && covers(entry),
    );
    for (const entry of matchingEntries) entry.isUsed = true;
    return matchingEntries.length > 0;
  }
}

function findingOf(
  incident: ClusterIncident,
  keyNames: readonly string[],
  accepted: boolean,
): ClusterFinding {
  const { rule, command, keys, sender } = incident;
  const isAboutSlots = SLOT_RULES.includes(rule);
  // Queues that have hash tags of their own may share a connection, so their commands arrive together.
  const isTaggedBatch = rule === 'pipeline' && keyNames.some((name) => name.includes('{'));
  const keyLibrary = isAboutSlots && !isTaggedBatch ? detectKeyLibrary(keyNames) : undefined;
  const example = isAboutSlots ? exampleOf(keys) : [];
  return {
    outcome: clusterOutcomeOf(incident, keyLibrary),
    rule,
    command,
    keyPatterns: sortedDistinct(
      rule === 'database' || rule === 'notifications' ? keyNames : keyNames.map(keyPatternOf),
    ),
    count: 1,
    programs: [describeSender(sender)].filter(Boolean),
    exampleKeys: example.map((key) => ({ key: printableKey(key), slot: slotOfByteString(key) })),
    hashTag: example.length > 1 && !keyLibrary && rule !== 'pipeline' ? suggestHashTag(keyNames) : undefined,
    keyLibrary,
    clientWithoutMulti: command === 'MULTI' ? nameOfClientWithoutMulti(sender) : undefined,
    isTestCleanup: false,
    isAccepted: accepted,
  };
}

/** Two keys in different slots, and one for each further pattern. */
function exampleOf(keys: readonly ByteString[]): ByteString[] {
  const example = [keys[0], findCrossSlotKey(keys)].filter((key) => key !== undefined);
  const examplePatterns = new Set(example.map((key) => keyPatternOf(printableKey(key))));
  for (const key of keys) {
    if (example.length < 2 || example.length === MAX_PATTERNS) break;
    const pattern = keyPatternOf(printableKey(key));
    if (!examplePatterns.has(pattern)) example.push(key);
    examplePatterns.add(pattern);
  }
  return example;
}

function describeSender({ name, library }: CommandSender): string {
  const [programName, client] = [bullQueueOf(name)?.queue ?? name, library].map((value) =>
    value.slice(0, 60),
  );
  return programName && client ? `${programName} (${client})` : `${programName}${client}`;
}

function mergeFindings(first: ClusterFinding, next: ClusterFinding): ClusterFinding {
  // Say one call uses user:1 and cart:1, and the next user:1 and cart:2. Then the id as a hash tag would not fix both.
  const { exampleKeys: example, hashTag } =
    first.hashTag?.spreads && next.hashTag?.spreads === false ? next : first;
  const programs = sortedDistinct([...first.programs, ...next.programs]).slice(0, MAX_PROGRAMS);
  return { ...first, count: first.count + next.count, programs, exampleKeys: example, hashTag };
}

const exampleKeysOf = ({ exampleKeys: example }: ClusterFinding): string[] => example.map(({ key }) => key);

const coversKey = (finding: ClusterFinding, key: string): boolean =>
  exampleKeysOf(finding).includes(key) ||
  finding.keyPatterns.some((pattern) => pattern !== '*' && fitsKeyPattern(key, pattern));

const shareKeys = (a: ClusterFinding, b: ClusterFinding): boolean =>
  a !== b &&
  (exampleKeysOf(a).some((key) => coversKey(b, key)) || exampleKeysOf(b).some((key) => coversKey(a, key)));

/** A key can have only one name, so findings that share keys must not suggest different hash tags. */
function withConsistentHashTags(findings: readonly ClusterFinding[]): ClusterFinding[] {
  const findingsWithHashTag = findings.filter(({ hashTag }) => hashTag);
  // A finding that the user has accepted must not force the keys of the others into one slot.
  const tagsForAll = hashTagChangesForConsistency(findingsWithHashTag);
  const tagsForUnaccepted = hashTagChangesForConsistency(
    findingsWithHashTag.filter(({ isAccepted: accepted }) => !accepted),
  );
  return findings.map((finding) => {
    const tags = finding.isAccepted ? tagsForAll : tagsForUnaccepted;
    return tags.has(finding) ? { ...finding, hashTag: tags.get(finding) } : finding;
  });
}

/** The tags that have to change. */
function hashTagChangesForConsistency(
  findingsWithHashTag: readonly ClusterFinding[],
): Map<ClusterFinding, ClusterFinding['hashTag']> {
  // A command that can be split must not force the keys of others into one slot.
  const splittableFindings = findingsWithHashTag.filter(
    (one) =>
      isSplittableBySlot(one.command) &&
      !one.hashTag?.spreads &&
      findingsWithHashTag.some((other) => shareKeys(one, other)),
  );
  const tags = new Map<ClusterFinding, ClusterFinding['hashTag']>(
    splittableFindings.map((one) => [one, undefined]),
  );
  const ungroupedFindings = new Set(findingsWithHashTag.filter((one) => !tags.has(one)));
  for (const first of ungroupedFindings) {
    const group = [first];
    ungroupedFindings.delete(first);
    for (const member of group)
      group.push(
        ...[...ungroupedFindings].filter(
          (other) => shareKeys(member, other) && ungroupedFindings.delete(other),
        ),
      );
    if (group.length === 1 || group.every(({ hashTag }) => hashTag?.spreads)) continue;
    const { tag } = suggestHashTag(group.flatMap(exampleKeysOf));
    for (const member of group) tags.set(member, { tag, spreads: false });
  }
  return tags;
}
