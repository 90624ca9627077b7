import { basename } from 'node:path';
import { type Memento, workspace } from 'vscode';
import { Cancelled, Failure } from '../../core/model/failure';
import { describeNode } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import { observedRole } from '../../core/model/topology';
import type { DrillPlan } from '../../drills/drill/plan-drill';
import { resolveScriptCommand } from '../../drills/drill/runbook';
import { FAULT_DEFINITIONS } from '../../drills/faults/faults';
import { OLD_CONNECTIONS_MODES, type OldConnectionsMode } from '../../drills/programs/old-connections';
import { type PromptChoice, type PromptStep, runPromptSteps } from '../core/dialogs/prompt';
import { failureSentence, localize, t } from '../core/localize';
import { chooseProgramStep, testClientsOnlyItem } from './choose-program';
import {
  adaptChoiceToVictim,
  breakableNodes,
  CONNECTION_MODES_BY_SHAPE,
  chosenVictim,
  type DrillChoice,
  isVictimUndecided,
  offeredFaults,
  type ProgramConnectionMode,
  sentinelConnectionAdvice,
} from './drill-choice';
import { chooseScriptStep } from './drill-script';
import { validateRequestUrl } from './offer-url';

/** The context that the summary of a drill needs. */
export interface DrillChoiceContext {
  readonly topology: TopologySnapshot;
  readonly workspaceState: Memento;
  /** Whether programs work through an endpoint that this window has opened. */
  readonly isEndpointInUse: boolean;
  /** @throws Failure if that drill is not possible */
  planDrill(choice: DrillChoice): Promise<DrillPlan>;
}

type DrillField = 'program' | 'url' | 'connection' | 'oldConnections' | 'fault' | 'victim' | 'script';

/** `check` stands in for `start` while the drill is not possible. */
type SummaryRow = PromptChoice<'start' | 'check' | DrillField>;

/** Shows what a drill will do, in rows that can be changed; Enter accepts it. @throws Failure, Cancelled */
export async function askForDrillChoice(
  context: DrillChoiceContext,
  initialChoice: DrillChoice,
): Promise<DrillChoice> {
  const { topology } = context;
  const title = t('Failure drill on {0}', topology.name);
  const steps = fieldSteps(context);
  const summaryStep: PromptStep<DrillChoice> = async (prompt, startChoice) => {
    for (let currentChoice = startChoice; ;) {
      const { startProblem } = currentChoice;
      const rows = fieldRows(context, currentChoice);
      const action = await prompt.pick({
        placeholder: startProblem
          ? t('Your program did not start using Redis. Select what to change')
          : t('Press Enter to start the drill, or select what to change'),
        items: startDrillRow(context, currentChoice).then((row) => [row, ...rows]),
        isSummary: true,
        isActive: (value) => value === startProblem?.suspectedField,
      });
      if (action === undefined) return undefined;
      if (action === 'start') return currentChoice;
      if (action === 'check') continue;
      const changedChoice = await runPromptSteps({ title, isNested: true }, [steps[action]], currentChoice);
      if (changedChoice)
        currentChoice = adaptChoiceToVictim(topology, { ...changedChoice, startProblem: undefined });
    }
  };
  const choice = await runPromptSteps({ title }, [summaryStep], adaptChoiceToVictim(topology, initialChoice));
  if (!choice) throw new Cancelled();
  return choice;
}

async function startDrillRow(
  { topology, planDrill }: DrillChoiceContext,
  choice: DrillChoice,
): Promise<SummaryRow> {
  try {
    if (choice.scriptPath) await resolveScriptCommand(choice.scriptPath);
    const { expectedRecovery: rescue } = await planDrill(choice);
    return {
      value: 'start',
      label: `$(play) ${t('Start the drill')}`,
      description: t('It affects everyone who uses {0}', topology.name),
      // The plan is about the first master, which may not be the one that is broken.
      detail: localize(
        isVictimUndecided(topology, choice) ? FAULT_DEFINITIONS[choice.fault].texts.analogy : rescue.expect,
      ),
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

function fieldRows({ topology, isEndpointInUse }: DrillChoiceContext, choice: DrillChoice): SummaryRow[] {
  const { program, connectionMode: connection, oldConnections, fault, scriptPath: script } = choice;
  const node = chosenVictim(topology, choice);
  const oldConnectionsRow: SummaryRow = {
    value: 'oldConnections',
    label: `$(debug-disconnect) ${t('Connections to the old master')}`,
    description: oldConnectionsItem(oldConnections).label,
  };
  const victimRow: SummaryRow = {
    value: 'victim',
    label: `$(server) ${t('Node')}`,
    description: isVictimUndecided(topology, choice) ? t('the master that your program uses') : node.name,
  };
  const scriptRow: SummaryRow = {
    value: 'script',
    label: `$(file-code) ${t('Script to rehearse')}`,
    description: script ?? t('None'),
  };
  return [
    ...programRows(topology.shape, choice),
    ...((program ? connection === 'endpoint' : isEndpointInUse && !script) ? [oldConnectionsRow] : []),
    ...(fault === 'none' ? [] : [victimRow]),
    {
      value: 'fault',
      label: `$(zap) ${t('Fault')}`,
      description: localize(FAULT_DEFINITIONS[fault].texts.name),
    },
    ...(workspace.isTrusted ? [scriptRow] : []),
  ];
}

function programRows(shape: TopologyShape, choice: DrillChoice): SummaryRow[] {
  const { program, connectionMode: connection, startProblem } = choice;
  const label = `$(terminal) ${t('Program')}`;
  if (!program) {
    const noProgramItem = testClientsOnlyItem();
    return [{ value: 'program', label, description: noProgramItem.label, detail: noProgramItem.detail }];
  }
  const connectionChoice = connectionItem(shape, connection);
  const advice = startProblem && sentinelConnectionAdvice(shape, choice);
  const urlProblem = startProblem?.failedUrl
    ? t('{0} did not work. Enter another URL.', startProblem.failedUrl)
    : t('Your program did not use Redis. If it is a web server, enter a URL.');
  return [
    {
      value: 'program',
      label,
      description: program.line,
      detail:
        startProblem && startProblem.suspectedField !== 'url'
          ? `$(warning) ${t('This command did not work. Its output is in the terminal.')}`
          : t('It is started in the folder {0}, and stopped after the drill.', basename(program.folder)),
    },
    {
      value: 'url',
      label: `$(globe) ${t('URL to request')}`,
      description: program.url ?? t('Offered if your program prints one and is idle'),
      ...(startProblem?.suspectedField === 'url' && {
        description: t('None'),
        detail: `$(warning) ${urlProblem}`,
      }),
    },
    {
      value: 'connection',
      label: `$(plug) ${t('Connects to')}`,
      description: connectionChoice.label,
      detail: advice ? `$(warning) ${localize(advice)}` : connectionChoice.detail,
    },
  ];
}

function connectionItem(
  shape: TopologyShape,
  value: ProgramConnectionMode,
): PromptChoice<ProgramConnectionMode> {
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

function oldConnectionsItem(value: OldConnectionsMode): PromptChoice<OldConnectionsMode> {
  const labels = {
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
  return { value, ...labels[value] };
}

/** A question that sets a field to one of several values. */
function createFieldPickStep<F extends 'connectionMode' | 'oldConnections' | 'fault' | 'victimId'>(
  field: F,
  placeholder: string,
  items: (choice: DrillChoice) => PromptChoice<NonNullable<DrillChoice[F]>>[],
): PromptStep<DrillChoice> {
  return async (prompt, choice) => {
    const value = await prompt.pick({
      placeholder,
      items: items(choice),
      isActive: (one) => one === choice[field],
    });
    return value === undefined ? undefined : { ...choice, [field]: value };
  };
}

const fieldSteps = ({
  topology,
  workspaceState: state,
}: DrillChoiceContext): Record<DrillField, PromptStep<DrillChoice>> => ({
  async program(prompt, choice) {
    const programAnswer = await runPromptSteps(
      { title: prompt.title, isNested: true },
      [chooseProgramStep(state)],
      choice,
    );
    if (!programAnswer) return undefined;
    const isMaster = observedRole(chosenVictim(topology, choice)) === 'master';
    const resetFields = programAnswer.program && {
      scriptPath: undefined,
      ...(!isMaster && { victimId: undefined }),
    };
    return { ...choice, program: programAnswer.program, ...resetFields };
  },
  script: chooseScriptStep(state),
  async url(prompt, choice) {
    const { program } = choice;
    const input = await prompt.inputText({
      prompt: t(
        'A web server only uses Redis while it gets requests. Leave this empty if your program uses Redis without getting requests.',
      ),
      placeholder: t('URL to request during the drill (optional)'),
      value: program?.url ?? '',
      validate: validateRequestUrl,
    });
    if (input === undefined) return undefined;
    return { ...choice, program: program && { ...program, url: input.trim() || undefined } };
  },
  connection: createFieldPickStep('connectionMode', t('How does your program connect to Redis?'), () =>
    CONNECTION_MODES_BY_SHAPE[topology.shape].map((one) => connectionItem(topology.shape, one)),
  ),
  oldConnections: createFieldPickStep(
    'oldConnections',
    t('When REDIS_URL leads to a new master, what happens to the open connections?'),
    () => OLD_CONNECTIONS_MODES.map(oldConnectionsItem),
  ),
  fault: createFieldPickStep('fault', t('Select what happens to the node'), (choice) =>
    offeredFaults(topology, choice).map((value) => {
      const { name, analogy } = FAULT_DEFINITIONS[value].texts;
      return { value, label: localize(name), detail: localize(analogy) };
    }),
  ),
  victim: createFieldPickStep('victimId', t('Select a node to break'), ({ program }) =>
    breakableNodes(topology).map((node) => ({
      value: node.id,
      label: node.name,
      description: [
        localize(describeNode(node, topology)),
        ...(program && observedRole(node) !== 'master' ? [testClientsOnlyItem().label] : []),
      ].join(' · '),
    })),
  ),
});
