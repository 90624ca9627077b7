import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import { type Text, text } from '../../core/model/text';
import { type ActivityEventId, isTextOfAnyEvent } from '../../core/stored/event-texts';
import { programSentenceSubject } from '../programs/program-impact';

/** A part of a drill, in ms after the fault began. */
export interface DrillPhase {
  readonly fromMs: number;
  readonly toMs: number;
  readonly label: Text;
}

type PhaseEnd = readonly [toMs: number, what: Text];

const AGREEMENT_EVENTS: readonly ActivityEventId[] = ['sentinelsAgree', 'mastersAgree'];
const SELECTION_EVENTS: readonly ActivityEventId[] = ['chosen', 'chosenBehind', 'chosenFor'];
const PROMOTION_EVENTS: readonly ActivityEventId[] = ['isMaster', 'isMasterInEpoch'];

const FAULT_UNDONE_LABEL = text('The fault is undone');
const CLIENTS_FIND_MASTER_LABEL = text('Clients find the new master');
const CLIENTS_WAITING_LABEL = text('Clients still cannot write');

/** Where the time went, from the fault until the first client could write again. */
export function drillPhases(drill: DrillReport): DrillPhase[] {
  const { script, fault } = drill;
  if (!script) return faultPhases(drill);
  const { name, fromMs, tookMs } = script;
  const scriptPhase = { fromMs, toMs: fromMs + tookMs, label: text('{0} runs', name) };
  return [scriptPhase, ...(fault === 'none' ? [] : faultPhases(drill))];
}

function faultPhases(drill: DrillReport): DrillPhase[] {
  const { felt, rescue, masterAfter, lastedMs } = drill;
  const [client] = felt;
  const [longestOutage] = [...(client?.waits ?? [])].sort((a, b) => b.forMs - a.forMs);
  const endMs = longestOutage ? longestOutage.fromMs + longestOutage.forMs : 0;
  if (
    longestOutage &&
    rescue.kind === 'failover' &&
    masterAfter !== undefined &&
    masterAfter !== client?.master
  )
    return [
      ...toConsecutivePhases(failoverPhaseEnds(drill, masterAfter, endMs)),
      { fromMs: lastedMs, toMs: lastedMs, label: FAULT_UNDONE_LABEL },
    ];
  const faultPhase = { fromMs: 0, toMs: lastedMs, label: text('The fault lasts') };
  if (!longestOutage || endMs <= lastedMs) return [faultPhase];
  return [
    faultPhase,
    { fromMs: Math.max(lastedMs, longestOutage.fromMs), toMs: endMs, label: CLIENTS_WAITING_LABEL },
  ];
}

/** Where the time went for a program. The test clients only tell when the new master was ready. */
export function programPhases(drill: DrillReport, program: ClientProgramImpact): DrillPhase[] {
  const { fromMs, silentMs, hung, outcome } = program;
  const phases = drillPhases(drill);
  const faultUndonePhases = phases.filter(({ label: what }) => what === FAULT_UNDONE_LABEL);
  const serverPhases = phases.filter(
    ({ label: what }) =>
      ![FAULT_UNDONE_LABEL, CLIENTS_FIND_MASTER_LABEL, CLIENTS_WAITING_LABEL].includes(what),
  );
  const readyMs = Math.max(serverPhases.at(-1)?.toMs ?? 0, fromMs);
  const endMs = fromMs + silentMs;
  if (silentMs === 0 || endMs <= readyMs) return [...serverPhases, ...faultUndonePhases];
  const name = programSentenceSubject(program, drill.programs ?? [program]);
  const what =
    faultUndonePhases.length === 0 || (outcome === 'gone' && !hung)
      ? text('{0} is still interrupted', name)
      : hung
        ? text('{0} does not move to the new master', name)
        : text('{0} finds the new master', name);
  return [...serverPhases, { fromMs: readyMs, toMs: endMs, label: what }, ...faultUndonePhases];
}

/** Polling may see a step only after clients have recovered. Phases whose boundary is unknown are combined. */
function failoverPhaseEnds(
  { events, shape, victim }: DrillReport,
  newMaster: string,
  endMs: number,
): PhaseEnd[] {
  const timeOfEvent = (
    ids: readonly ActivityEventId[],
    node: string,
    notBeforeMs: number,
  ): number | undefined =>
    events.find(
      ({ what, afterMs }) =>
        isTextOfAnyEvent(what, ids) && what.args[0] === node && afterMs >= notBeforeMs && afterMs <= endMs,
    )?.afterMs;
  const agreedMs = timeOfEvent(AGREEMENT_EVENTS, victim.name, 0);
  if (agreedMs === undefined) return [[endMs, text('The failure is noticed, and {0} takes over', newMaster)]];
  const waitingLabel =
    shape === 'cluster' ? text('The other masters wait for a reply') : text('The sentinels wait for a reply');
  const phaseEnds: PhaseEnd[] = [[agreedMs, waitingLabel]];
  const chosenMs = timeOfEvent(SELECTION_EVENTS, newMaster, agreedMs);
  if (chosenMs !== undefined)
    phaseEnds.push([chosenMs, text('The sentinels elect a leader, which chooses a replica')]);
  const promotedMs = timeOfEvent(PROMOTION_EVENTS, newMaster, chosenMs ?? agreedMs);
  return promotedMs === undefined
    ? [...phaseEnds, [endMs, text('{0} takes over', newMaster)]]
    : [...phaseEnds, [promotedMs, text('{0} is promoted', newMaster)], [endMs, CLIENTS_FIND_MASTER_LABEL]];
}

const toConsecutivePhases = (phaseEnds: readonly PhaseEnd[]): DrillPhase[] =>
  phaseEnds.map(([toMs, what], i) => ({ fromMs: phaseEnds[i - 1]?.[0] ?? 0, toMs, label: what }));

/** Counting starts this long before the fault, so that the report shows normal operation too. */
export const PRE_FAULT_DURATION_MS = 1000;
