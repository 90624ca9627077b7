import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { render } from '../../../../src/core/model/text';

/** A line of a server's log, or an event of the engine such as `kill`. */
export interface Fact {
  readonly node: string;
  /** ms since 1970. */
  readonly at: number;
  readonly message: string;
}

interface Line {
  readonly at: number;
  readonly said: string;
}

const stepsOf = ({ at, steps = [] }: ActivityEntry): Line[] =>
  steps.map(({ offsetMs, what }) => ({ at: at + offsetMs, said: render(what) }));

const linesOf = (entries: readonly ActivityEntry[]): Line[] =>
  entries
    .flatMap((entry) => [{ at: entry.at, said: render(entry.what) }, ...stepsOf(entry)])
    .sort((a, b) => a.at - b.at);

/** How far a time may be from that of its log line: one change takes several lines. ms */
const CLOSE_MS = 150;

const PROMOTED = /^((MASTER|PRIMARY) MODE enabled|Failover election won|Taking over the)/;

/** What the activity says, and the line that a server logs about it. */
const LOGGED: readonly (readonly [said: RegExp, logged: RegExp])[] = [
  [/ is down \(SDOWN/, /^\+sdown/],
  [/^Enough sentinels agree/, /^\+odown/],
  [/ voted for /, /^\+vote-for-leader/],
  [/ leads the failover/, /^\+elected-leader/],
  [/ notified clients/, /^\+switch-master/],
  [/^A majority of the masters agree/, /^(Marking node|FAIL message received)/],
  [/: the cluster is down$/, /^Cluster state changed: fail/],
  [/ is master, epoch \d+$/, PROMOTED],
  [/: the connection to \S+ is down$/, /^Connection with (master|primary) lost/],
];

/** The first step of each kind has to come in this order. */
const ELECTION: readonly RegExp[] = [
  /was killed|paused$/,
  / is down \(SDOWN/,
  /^Enough sentinels agree|^A majority of the masters agree/,
  / leads the failover/,
  /^\S+ is master(, epoch \d+)?$/,
  / notified clients/,
];

/** A busy engine reports a start this long after the server has begun to answer, ms. */
const LATE_MS = 1000;

/** What the engine had last done to a node at a time. */
const stateOf = (node: string | undefined, at: number, facts: readonly Fact[]): Fact | undefined =>
  facts.findLast(
    (fact) => fact.node === node && fact.at <= at && /^(kill|start|(un)?pause)$/.test(fact.message),
  );

/** Where the times or the order of the activity contradict the logs. */
export function misplaced(entries: readonly ActivityEntry[], facts: readonly Fact[]): string[] {
  const mistimed = linesOf(entries).filter(({ at, said }) => {
    const [, logged] = LOGGED.find(([pattern]) => pattern.test(said)) ?? [];
    return logged && !facts.some((fact) => logged.test(fact.message) && Math.abs(fact.at - at) <= CLOSE_MS);
  });
  const premature = linesOf(entries).filter(({ at, said }) => {
    const [, node] = /(\S+) is responding again$/.exec(said) ?? [];
    return (
      stateOf(node, at, facts)?.message === 'kill' && stateOf(node, at + LATE_MS, facts)?.message === 'kill'
    );
  });
  const disordered = entries.filter((entry) => {
    const places = ELECTION.map((kind) => stepsOf(entry).findIndex(({ said }) => kind.test(said)));
    return entry.takeover && places.filter((at) => at >= 0).some((at, i, all) => at < (all[i - 1] ?? 0));
  });
  return [
    ...mistimed.map(({ at, said }) => `no log has this at ${at}: ${said}`),
    ...premature.map(({ at, said }) => `it was dead at ${at}: ${said}`),
    ...disordered.map(({ what }) => `impossible order: ${render(what)}`),
  ];
}

/** What an operation's entry says, and what the activity says of its effects on the node that it captures. */
const EFFECTS: readonly (readonly [operation: RegExp, effect: (node: string) => string])[] = [
  [/^(?:Killed|Paused) ([^\s.]+)/, (node) => `^${node} → `],
  [/^(?:Started|Unpaused) ([^\s.]+)/, (node) => `${node} (is responding again|is back in the cluster)$`],
];

/** Operations that are listed after something that they caused. @param entries as they are listed, oldest first */
export const listedAfterEffects = (entries: readonly ActivityEntry[]): string[] =>
  entries.flatMap(({ at, what }, i) =>
    EFFECTS.flatMap(([operation, effect]) => {
      const [, node] = operation.exec(render(what)) ?? [];
      return entries
        .slice(0, i)
        .filter((earlier) => node && earlier.at >= at && render(earlier.what).match(effect(node)))
        .map((earlier) => `“${render(what)}” is listed after “${render(earlier.what)}”`);
    }),
  );

/** What opens a trouble of the node that it captures, and what closes that. */
const TROUBLES: readonly (readonly [opens: RegExp, closes: (node: string) => string])[] = [
  [/^(\S+): the connection to \S+ is down$/, (node) => `^${node} (follows|is connected to|is master)`],
  [/(\S+) is down \(SDOWN/, (node) => `${node} is responding again`],
  [/(\S+) is not responding(?::| \(PFAIL)/, (node) => `${node} (is responding again|is back in the cluster)`],
  [/^A majority of the masters agree that (\S+)/, (node) => `${node} is back in the cluster`],
  [/the cluster is down$/, () => '[tT]he cluster is up( again)?$'],
  [/^(\S+) was killed/, (node) => `^${node} started`],
  [/^(\S+) paused$/, (node) => `^${node} (unpaused|was killed)`],
  [/^(\S+) is in TILT/, (node) => `^${node} is out of TILT`],
  [/no new master yet$/, () => '(?!)'],
];

/** What the activity has opened, and not closed. */
export function leftOpen(entries: readonly ActivityEntry[]): string[] {
  const lines = linesOf(entries);
  return lines.flatMap(({ at, said }) =>
    TROUBLES.flatMap(([opens, closes]) => {
      const [found, node = ''] = opens.exec(said) ?? [];
      const isClosed = lines.some((later) => later.at >= at && later.said.match(closes(node)));
      return found && !isClosed ? [`left open at ${at}: ${said}`] : [];
    }),
  );
}

/** Failovers that are missing or doubled, or whose stated duration is not that of the outage. */
export function misreported(entries: readonly ActivityEntry[], facts: readonly Fact[]): string[] {
  const promotions = facts.filter(({ message }) => PROMOTED.test(message));
  const failovers = entries.filter(({ kind, severity }) => kind === 'failover' && severity !== 'error');
  const told = failovers.map(({ what }) => /(?:→ |^)(\S+?)(?:: | is now master)/.exec(render(what))?.[1]);
  const promoted = promotions.map(({ node }) => node);
  if (told.join() !== promoted.join()) return [`promoted: ${promoted.join()}; told: ${told.join()}`];
  return promotions.flatMap((promotion, i) => {
    const said = failovers[i] ? render(failovers[i].what) : '';
    const [, old, amount, unit] = /^(\S+) → \S+: (?:a new master after ([\d.]+) (ms|s)$)?/.exec(said) ?? [];
    const last = stateOf(old, promotion.at, facts);
    // A busy machine can also cause a failover, and then nothing says when the outage began.
    if (last?.message !== 'kill' && last?.message !== 'pause') return [];
    const outageMs = promotion.at - last.at;
    if (outageMs > 89_000) return [];
    const errorMs = Math.abs(Number(amount) * (unit === 's' ? 1000 : 1) - outageMs);
    return errorMs <= CLOSE_MS + (outageMs > 9900 ? 500 : 50) ? [] : [`took ${outageMs} ms: ${said}`];
  });
}

/** The activity as a failure shows it. */
export const printed = (entries: readonly ActivityEntry[]): string =>
  entries
    .flatMap((entry) => [
      `${entry.at} ${render(entry.what)}`,
      ...stepsOf(entry).map(({ at, said }) => `    ${at} ${said}`),
    ])
    .join('\n');
