import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import { type Text, text } from '../../core/model/text';
import { type EventId, tellsEvent } from '../../core/stored/event-texts';
import { programTitle } from '../programs/program-impact';

/** A part of a drill, in ms after the fault began. */
export interface Phase {
  readonly fromMs: number;
  readonly toMs: number;
  readonly what: Text;
}

type Ending = readonly [toMs: number, what: Text];

const AGREED: readonly EventId[] = ['sentinelsAgree', 'mastersAgree'];
const CHOSEN: readonly EventId[] = ['chosen', 'chosenBehind', 'chosenFor'];
const PROMOTED: readonly EventId[] = ['isMaster', 'isMasterInEpoch'];

const UNDONE = text('The fault is undone');
const CLIENTS_FIND = text('Clients find the new master');
const CLIENTS_WAIT = text('Clients still cannot write');

/** Where the time went, from the fault until the first client could write again. */
export function drillPhases(drill: DrillReport): Phase[] {
  const { script, fault } = drill;
  if (!script) return faultPhases(drill);
  const { name, fromMs, tookMs } = script;
  const running = { fromMs, toMs: fromMs + tookMs, what: text('{0} runs', name) };
  return [running, ...(fault === 'none' ? [] : faultPhases(drill))];
}

function faultPhases(drill: DrillReport): Phase[] {
  const { felt, rescue, masterAfter, lastedMs } = drill;
  const [client] = felt;
  const [wait] = [...(client?.waits ?? [])].sort((a, b) => b.forMs - a.forMs);
  const end = wait ? wait.fromMs + wait.forMs : 0;
  if (wait && rescue.kind === 'failover' && masterAfter !== undefined && masterAfter !== client?.master)
    return [
      ...inSequence(failover(drill, masterAfter, end)),
      { fromMs: lastedMs, toMs: lastedMs, what: UNDONE },
    ];
  const fault = { fromMs: 0, toMs: lastedMs, what: text('The fault lasts') };
  if (!wait || end <= lastedMs) return [fault];
  return [fault, { fromMs: Math.max(lastedMs, wait.fromMs), toMs: end, what: CLIENTS_WAIT }];
}

/** Where the time went for a program. The test clients only tell when the new master was ready. */
export function programPhases(drill: DrillReport, program: ProgramImpact): Phase[] {
  const { fromMs, silentMs, hung, outcome } = program;
  const all = drillPhases(drill);
  const undone = all.filter(({ what }) => what === UNDONE);
  const servers = all.filter(({ what }) => ![UNDONE, CLIENTS_FIND, CLIENTS_WAIT].includes(what));
  const ready = Math.max(servers.at(-1)?.toMs ?? 0, fromMs);
  const end = fromMs + silentMs;
  if (silentMs === 0 || end <= ready) return [...servers, ...undone];
  const name = programTitle(program, drill.programs ?? [program]);
  const what =
    undone.length === 0 || (outcome === 'gone' && !hung)
      ? text('{0} is still interrupted', name)
      : hung
        ? text('{0} does not move to the new master', name)
        : text('{0} finds the new master', name);
  return [...servers, { fromMs: ready, toMs: end, what }, ...undone];
}

/** Polling may see a step only after clients have recovered. Phases whose boundary is unknown are combined. */
function failover({ events, shape, victim }: DrillReport, heir: string, end: number): Ending[] {
  const when = (ids: readonly EventId[], node: string, from: number): number | undefined =>
    events.find(
      ({ what, afterMs }) =>
        tellsEvent(what, ids) && what.args[0] === node && afterMs >= from && afterMs <= end,
    )?.afterMs;
  const agreed = when(AGREED, victim.name, 0);
  if (agreed === undefined) return [[end, text('The failure is noticed, and {0} takes over', heir)]];
  const waiting =
    shape === 'cluster' ? text('The other masters wait for a reply') : text('The sentinels wait for a reply');
  const endings: Ending[] = [[agreed, waiting]];
  const chosen = when(CHOSEN, heir, agreed);
  if (chosen !== undefined)
    endings.push([chosen, text('The sentinels elect a leader, which chooses a replica')]);
  const promoted = when(PROMOTED, heir, chosen ?? agreed);
  return promoted === undefined
    ? [...endings, [end, text('{0} takes over', heir)]]
    : [...endings, [promoted, text('{0} is promoted', heir)], [end, CLIENTS_FIND]];
}

const inSequence = (endings: readonly Ending[]): Phase[] =>
  endings.map(([toMs, what], i) => ({ fromMs: endings[i - 1]?.[0] ?? 0, toMs, what }));
