import { type ConsoleEntry, hasWorked } from '../../domain/console/entry';
import type { NodeLayout } from '../../domain/model/exercise/layout';
import type { StepId } from '../../domain/model/exercise/progress';

/** What a command turned out to be good for, which the commands after it decide. */
export interface Credit {
  /** The index of the step whose state it brought about, or was meant to. */
  readonly step: number;
  /** `stands`: the step builds on it despite its warning. `discarded`: a write that a master's data replaced. */
  readonly outcome?: 'stands' | 'discarded' | undefined;
}

type Credits = Map<ConsoleEntry, Credit>;

const LINK = /^(?:replica|slave)of +(\S+) +(\S+)/i;

const isAccepted = ({ state }: ConsoleEntry): boolean => state !== 'failed';

const isPromotion = ({ line }: ConsoleEntry): boolean => /^\w+of +no +one/i.test(line);

/** Commands that are missing from the result belong where they were typed. */
export function creditsOf(
  entries: readonly ConsoleEntry[],
  ids: readonly StepId[],
  nodes: readonly NodeLayout[],
): ReadonlyMap<ConsoleEntry, Credit> {
  const during = entries.filter((entry) => isAccepted(entry) && (entry.step ?? 0) < ids.length);
  const links = creditLinks(during, ids, nodes);
  return new Map([...links, ...creditWrites(during, ids, links), ...creditSettings(during, ids)]);
}

/** The name of the node whose address a REPLICAOF gives. */
function sourceOf({ line }: ConsoleEntry, nodes: readonly NodeLayout[]): string | undefined {
  const [, host = '', port] = LINK.exec(line) ?? [];
  return nodes.find(
    ({ name, container, address }) =>
      address === `${host}:${port}` || ([name, container].includes(host) && address.endsWith(`:${port}`)),
  )?.name;
}

/** Replays who follows whom. A link takes effect once its source is a master, which may be many commands later. */
function creditLinks(
  entries: readonly ConsoleEntry[],
  ids: readonly StepId[],
  nodes: readonly NodeLayout[],
): Credits {
  const credits: Credits = new Map();
  const last = ids.findIndex((id) => id === 'secondReplica' || id === 'replicas');
  // With sentinels, they change the links too from the second step on.
  const commands = entries.filter(({ line, step }) => LINK.test(line) && last >= 0 && (last > 0 || !step));
  const links = new Map<string, ConsoleEntry>();
  let step = 0;
  for (const [i, entry] of commands.entries()) {
    step = Math.max(step, entry.by === 'lab' ? (entry.step ?? 0) : Math.min(entry.step ?? 0, last));
    links.delete(entry.node);
    if (isPromotion(entry)) credits.set(entry, { step });
    else links.set(entry.node, entry);
    for (const link of links.values()) {
      const source = sourceOf(link, nodes);
      if (credits.has(link) || source === undefined || links.has(source)) continue;
      // The address is right, so its warning had another cause, which may never have ended.
      const isDoubtful = link === entry && !hasWorked(link);
      if (isDoubtful && commands.slice(i + 1).some(({ node }) => node === link.node)) continue;
      credits.set(link, { step, outcome: hasWorked(link) ? undefined : 'stands' });
      step = Math.max(step, last);
    }
  }
  return credits;
}

/** In the replication exercise, every write is a try at its last step. */
function creditWrites(entries: readonly ConsoleEntry[], ids: readonly StepId[], links: Credits): Credits {
  const credits: Credits = new Map();
  const step = ids.indexOf('write');
  for (const [i, entry] of entries.entries()) {
    if (step < 0 || !(entry.path || /^set /i.test(entry.line))) continue;
    const isDiscarded = entries
      .slice(i + 1)
      .some((later) => later.node === entry.node && links.has(later) && !isPromotion(later));
    credits.set(entry, { step, outcome: isDiscarded ? 'discarded' : undefined });
  }
  return credits;
}

/** State that a learner can set up ahead of its step: what sets it, what amends it, and what ends it on that node. */
const SETTINGS: readonly {
  readonly id: StepId;
  readonly sets: RegExp;
  readonly amends?: RegExp;
  readonly ends: RegExp;
}[] = [
  {
    id: 'monitor',
    sets: /^sentinel +monitor /i,
    amends: /^sentinel +set +\S+ +quorum +\d+$/i,
    ends: /^sentinel +remove /i,
  },
  {
    id: 'timeouts',
    sets: /^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i,
    ends: /^sentinel +remove /i,
  },
  { id: 'pair', sets: /^cluster +replicate /i, ends: /^cluster +reset/i },
  {
    id: 'slots',
    sets: /^cluster +addslots/i,
    amends: /^cluster +delslots/i,
    ends: /^cluster +(flushslots|reset|replicate)/i,
  },
];

function creditSettings(entries: readonly ConsoleEntry[], ids: readonly StepId[]): Credits {
  const credits: Credits = new Map();
  for (const { id, sets, amends, ends } of SETTINGS) {
    const step = ids.indexOf(id);
    const inTime = entries.filter((entry) => (entry.step ?? 0) <= step);
    for (const [i, entry] of inTime.entries()) {
      if (!sets.test(entry.line) && !amends?.test(entry.line)) continue;
      const later = inTime.slice(i + 1).filter(({ node }) => node === entry.node);
      if (later.some(({ line }) => ends.test(line))) continue;
      const isRedone =
        (id === 'pair' && later.some(({ line }) => sets.test(line))) ||
        (id === 'slots' && later.some(({ line }) => releases(line, entry.line)));
      credits.set(entry, { step, outcome: hasWorked(entry) || isRedone ? undefined : 'stands' });
    }
  }
  return credits;
}

/** Whether a command gives up exactly the slots that another has assigned. */
const releases = (line: string, assigning: string): boolean =>
  line.toLowerCase() === assigning.toLowerCase().replace('addslots', 'delslots');
