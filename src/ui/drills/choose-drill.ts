import { basename } from 'node:path';
import { type Memento, workspace } from 'vscode';
import { Cancelled, Failure } from '../../core/model/failure';
import { describeNode } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Shape } from '../../core/model/spec';
import { observedRole } from '../../core/model/topology';
import type { DrillPlan } from '../../drills/drill/plan-drill';
import { scriptCommand } from '../../drills/drill/runbook';
import { FAULT_KINDS } from '../../drills/faults/faults';
import { OLD_CONNECTIONS, type OldConnections } from '../../drills/programs/old-connections';
import { failureSentence, localize, t } from '../core/localize';
import { askInTurn, type Choice, type Step } from '../topologies/wizard/prompt';
import { programStep, testClientsOnly } from './choose-program';
import {
  breakableNodes,
  CONNECTIONS,
  type Connection,
  connectionAdvice,
  type DrillChoice,
  fitted,
  isVictimOpen,
  offeredFaults,
  victimOf,
} from './drill-choice';
import { scriptStep } from './drill-script';
import { checkUrl } from './offer-url';

/** What the summary needs to know. */
export interface DrillSurroundings {
  readonly topology: TopologySnapshot;
  readonly state: Memento;
  /** Whether programs work through an endpoint that this window has opened. */
  readonly isEndpointInUse: boolean;
  /** @throws Failure if that drill is not possible */
  plan(choice: DrillChoice): Promise<DrillPlan>;
}

type Field = 'program' | 'url' | 'connection' | 'oldConnections' | 'fault' | 'victim' | 'script';

/** `check` stands in for `start` while the drill is not possible. */
type Row = Choice<'start' | 'check' | Field>;

/** Shows what a drill will do, in rows that can be changed; Enter accepts it. @throws Failure, Cancelled */
export async function chooseDrill(around: DrillSurroundings, first: DrillChoice): Promise<DrillChoice> {
  const { topology } = around;
  const title = t('Failure drill on {0}', topology.name);
  const steps = fieldSteps(around);
  const summary: Step<DrillChoice> = async (ask, start) => {
    for (let now = start; ;) {
      const { setback } = now;
      const rows = fieldRows(around, now);
      const chosen = await ask.pick({
        placeholder: setback
          ? t('Your program did not get going. Select what to change')
          : t('Press Enter to start the drill, or select what to change'),
        items: startRow(around, now).then((row) => [row, ...rows]),
        isActive: (value) => value === setback?.field,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'start') return now;
      if (chosen === 'check') continue;
      const changed = await askInTurn({ title, within: true }, [steps[chosen]], now);
      if (changed) now = fitted(topology, { ...changed, setback: undefined });
    }
  };
  const choice = await askInTurn({ title }, [summary], fitted(topology, first));
  if (!choice) throw new Cancelled();
  return choice;
}

async function startRow({ topology, plan }: DrillSurroundings, choice: DrillChoice): Promise<Row> {
  try {
    if (choice.script) await scriptCommand(choice.script);
    const { rescue } = await plan(choice);
    return {
      value: 'start',
      label: `$(play) ${t('Start the drill')}`,
      description: t('It affects everyone who uses {0}', topology.name),
      // The plan is about the first master, which may not be the one that is broken.
      detail: localize(isVictimOpen(topology, choice) ? FAULT_KINDS[choice.fault].words.like : rescue.expect),
    };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return {
      value: 'check',
      label: `$(error) ${t('This drill cannot start')}`,
      detail: failureSentence(error),
    };
  }
}

function fieldRows({ topology, isEndpointInUse }: DrillSurroundings, choice: DrillChoice): Row[] {
  const { program, connection, oldConnections, fault, script } = choice;
  const node = victimOf(topology, choice);
  const oldRow: Row = {
    value: 'oldConnections',
    label: `$(debug-disconnect) ${t('Connections to the old master')}`,
    description: oldConnectionsItem(oldConnections).label,
  };
  const victimRow: Row = {
    value: 'victim',
    label: `$(server) ${t('Node')}`,
    description: isVictimOpen(topology, choice) ? t('the master that your program uses') : node.name,
  };
  const scriptRow: Row = {
    value: 'script',
    label: `$(file-code) ${t('Script to rehearse')}`,
    description: script ?? t('None'),
  };
  return [
    ...programRows(topology.shape, choice),
    ...((program ? connection === 'endpoint' : isEndpointInUse && !script) ? [oldRow] : []),
    ...(fault === 'none' ? [] : [victimRow]),
    { value: 'fault', label: `$(zap) ${t('Fault')}`, description: localize(FAULT_KINDS[fault].words.name) },
    ...(workspace.isTrusted ? [scriptRow] : []),
  ];
}

function programRows(shape: Shape, choice: DrillChoice): Row[] {
  const { program, connection, setback } = choice;
  const label = `$(terminal) ${t('Program')}`;
  if (!program) {
    const none = testClientsOnly();
    return [{ value: 'program', label, description: none.label, detail: none.detail }];
  }
  const way = connectionItem(shape, connection);
  const advice = setback && connectionAdvice(shape, choice);
  const urlTrouble = setback?.url
    ? t('{0} did not work. Enter another URL.', setback.url)
    : t('Your program did not use Redis. If it is a web server, enter a URL.');
  return [
    {
      value: 'program',
      label,
      description: program.line,
      detail:
        setback && setback.field !== 'url'
          ? `$(warning) ${t('This command did not work. Its output is in the terminal.')}`
          : t('It is started in the folder {0}, and stopped after the drill.', basename(program.folder)),
    },
    {
      value: 'url',
      label: `$(globe) ${t('URL to request')}`,
      description: program.url ?? t('Offered if your program prints one and is idle'),
      ...(setback?.field === 'url' && { description: t('None'), detail: `$(warning) ${urlTrouble}` }),
    },
    {
      value: 'connection',
      label: `$(plug) ${t('Connects to')}`,
      description: way.label,
      detail: advice ? `$(warning) ${localize(advice)}` : way.detail,
    },
  ];
}

function connectionItem(shape: Shape, value: Connection): Choice<Connection> {
  if (value === 'endpoint')
    return {
      value,
      label: t('One address'),
      detail: t('It reads REDIS_URL, which leads to the current master, as with a managed service.'),
    };
  return shape === 'cluster'
    ? {
        value,
        label: t('The nodes, as a cluster client'),
        detail: t('It starts from REDIS_CLUSTER_NODES, and follows redirections.'),
      }
    : { value, label: t('Sentinels'), detail: t('It asks the sentinels in REDIS_SENTINELS for the master.') };
}

function oldConnectionsItem(value: OldConnections): Choice<OldConnections> {
  const words = {
    keep: {
      label: t('Keep them'),
      detail: t('Like a DNS change: existing connections stay with the old master.'),
    },
    close: { label: t('Close them'), detail: t('Like a proxy that makes its clients reconnect.') },
    silent: {
      label: t('Let them go silent'),
      detail: t('Like a machine that disappears: the connections stay open, but get no replies.'),
    },
  };
  return { value, ...words[value] };
}

/** A question that sets a field to one of several values. */
function listStep<F extends 'connection' | 'oldConnections' | 'fault' | 'victim'>(
  field: F,
  placeholder: string,
  items: (choice: DrillChoice) => Choice<NonNullable<DrillChoice[F]>>[],
): Step<DrillChoice> {
  return async (ask, choice) => {
    const value = await ask.pick({
      placeholder,
      items: items(choice),
      isActive: (one) => one === choice[field],
    });
    return value === undefined ? undefined : { ...choice, [field]: value };
  };
}

const fieldSteps = ({ topology, state }: DrillSurroundings): Record<Field, Step<DrillChoice>> => ({
  async program(ask, choice) {
    const chosen = await askInTurn({ title: ask.title, within: true }, [programStep(state)], choice);
    if (!chosen) return undefined;
    const isMaster = observedRole(victimOf(topology, choice)) === 'master';
    const others = chosen.program && { script: undefined, ...(!isMaster && { victim: undefined }) };
    return { ...choice, program: chosen.program, ...others };
  },
  script: scriptStep(state),
  async url(ask, choice) {
    const { program } = choice;
    const given = await ask.line({
      prompt: t(
        'A web server only uses Redis while it gets requests. Leave this empty if your program uses Redis without getting requests.',
      ),
      placeholder: t('URL to request during the drill (optional)'),
      value: program?.url ?? '',
      validate: checkUrl,
    });
    if (given === undefined) return undefined;
    return { ...choice, program: program && { ...program, url: given.trim() || undefined } };
  },
  connection: listStep('connection', t('How does your program connect to Redis?'), () =>
    CONNECTIONS[topology.shape].map((one) => connectionItem(topology.shape, one)),
  ),
  oldConnections: listStep(
    'oldConnections',
    t('When REDIS_URL leads to a new master, what happens to the open connections?'),
    () => OLD_CONNECTIONS.map(oldConnectionsItem),
  ),
  fault: listStep('fault', t('Select what happens to the node'), (choice) =>
    offeredFaults(topology, choice).map((value) => {
      const { name, like } = FAULT_KINDS[value].words;
      return { value, label: localize(name), detail: localize(like) };
    }),
  ),
  victim: listStep('victim', t('Select a node to break'), ({ program }) =>
    breakableNodes(topology).map((node) => ({
      value: node.id,
      label: node.name,
      description: [
        localize(describeNode(node, topology)),
        ...(program && observedRole(node) !== 'master' ? [testClientsOnly().label] : []),
      ].join(' · '),
    })),
  ),
});
