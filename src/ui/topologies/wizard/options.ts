import { Failure } from '../../../core/model/failure';
import {
  dataNodeCount,
  masterNameOf,
  type Persistence,
  type PortField,
  portRangeOf,
  type SentinelSpec,
  type Spec,
} from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { extraConfigProblem, specProblems } from '../../../core/model/validate-spec';
import { suggestDirectiveSpelling } from '../../../topologies/create/rejected-line';
import {
  describeAuth,
  describeClientLocation,
  describeExtraConfig,
  describeMemoryLimit,
  describePersistence,
  describeTopologySize,
  formatMilliseconds,
  formatPortRange,
  specWarnings,
  summarizeSpec,
  topologySizeOf,
} from '../../../topologies/create/spec-summary';
import {
  type PromptChoice,
  type PromptStep,
  promptForText,
  runPromptSteps,
  validationError,
  validationWarning,
} from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { authenticationStep, clientLocationStep, masterNameStep, tlsStep } from './access';
import type { WizardContext, WizardDraft } from './draft';
import { specNumberFieldStep, validateSpecFields } from './shape-size';

/**
 * Shows every option with its current value until the user creates the topology or goes back.
 * @param saveDraft gets the draft after each question
 * @returns false to return to the summary
 */
export async function showWizardOptionsMenu(
  title: string,
  context: WizardContext,
  startDraft: WizardDraft,
  saveDraft: (draft: WizardDraft) => void,
): Promise<boolean> {
  let draft = startDraft;
  let lastChoice: WizardOptionId | 'create' = 'create';
  const sequenceOptions = { title: t('{0}: Options', title), isNested: true };
  const menuStep: PromptStep<WizardOptionId | 'create'> = (prompt, activeChoice) =>
    prompt.pick<WizardOptionId | 'create'>({
      placeholder: t('Select an option to change, or Create'),
      items: [confirmCreationItem(draft, context), ...wizardOptionRows(draft.spec).map(optionItem)],
      isActive: (value) => value === activeChoice,
    });
  for (;;) {
    const chosen: WizardOptionId | 'create' | undefined = await runPromptSteps(
      sequenceOptions,
      [menuStep],
      lastChoice,
    );
    if (chosen === undefined || chosen === 'create') return chosen === 'create';
    lastChoice = chosen;
    draft = (await runPromptSteps(sequenceOptions, [wizardOptionStep(chosen, context)], draft)) ?? draft;
    saveDraft(draft);
  }
}

const optionItem = ({ id, label, value }: WizardOptionRow): PromptChoice<WizardOptionId> => ({
  value: id,
  label: localize(label),
  description: localize(value),
});

export type WizardOptionId = NumberOption | keyof typeof OPTION_STEPS;

export interface WizardOptionRow<Id = WizardOptionId> {
  readonly id: Id;
  readonly label: Text;
  readonly value: Text;
}

/** The options for a spec's shape, each with its current value. */
export function wizardOptionRows(spec: Spec): WizardOptionRow[] {
  const formatPorts = (field: PortField): string => formatPortRange(portRangeOf(spec, field));
  return [
    optionRow('firstPort', text('First port'), formatPorts('firstPort')),
    ...(spec.shape === 'sentinel'
      ? [optionRow('firstSentinelPort', text('First sentinel port'), formatPorts('firstSentinelPort'))]
      : []),
    optionRow('password', text('Password or users'), describeAuthOption(spec)),
    optionRow('tls', text('TLS'), spec.tls ? text('required') : text('none')),
    optionRow('persistence', text('Persistence'), describePersistence(spec.persistence)),
    optionRow('maxmemoryMb', text('Memory limit'), describeMemoryLimit(spec)),
    ...shapeSpecificRows(spec),
    optionRow('extraConfig', text('Configuration lines'), describeExtraConfig(spec)),
  ];
}

/** @param value a string if it is the same in every language */
function optionRow(id: WizardOptionId, label: Text, value: Text | string): WizardOptionRow {
  return { id, label, value: typeof value === 'string' ? text('{0}', value) : value };
}

function describeAuthOption(spec: Spec): Text {
  if (spec.auth === 'users') return describeAuth(spec);
  return spec.auth === 'password' ? text('set') : text('none');
}

function shapeSpecificRows(spec: Spec): WizardOptionRow[] {
  if (spec.shape === 'replication') return [];
  const clientsRow = optionRow('clients', text('Clients'), describeClientLocation(spec));
  if (spec.shape === 'cluster')
    return [
      optionRow('nodeTimeoutMs', text('Node timeout'), formatMilliseconds(spec.nodeTimeoutMs)),
      clientsRow,
    ];
  return [
    optionRow('downAfterMs', text('Down after'), formatMilliseconds(spec.downAfterMs)),
    optionRow('failoverTimeoutMs', text('Failover timeout'), formatMilliseconds(spec.failoverTimeoutMs)),
    optionRow('parallelSyncs', text('Parallel syncs'), String(spec.parallelSyncs)),
    optionRow('masterName', text('Master name'), masterNameOf(spec)),
    clientsRow,
  ];
}

export function wizardOptionStep(id: WizardOptionId, context: WizardContext): PromptStep<WizardDraft> {
  if (!isNumberOption(id)) return OPTION_STEPS[id];
  return specNumberFieldStep(id, localize(NUMBER_PROMPTS[id]), async (spec) =>
    id === 'firstPort' || id === 'firstSentinelPort'
      ? validationError(specPortProblem(spec, id) ?? (await portsInUseProblem(spec, id, context)))
      : validateSpecFields(spec, [id]),
  );
}

const isNumberOption = (id: WizardOptionId): id is NumberOption => id in NUMBER_PROMPTS;

type NumberOption = keyof typeof NUMBER_PROMPTS;

const NUMBER_PROMPTS = {
  firstPort: text(
    'Port of the first node. The other nodes use the next port numbers, both in their containers and on this machine.',
  ),
  firstSentinelPort: text('Port of the first sentinel. The other sentinels use the next port numbers.'),
  maxmemoryMb: text('Memory limit of each data node in MB (maxmemory); empty: no limit.'),
  nodeTimeoutMs: text(
    'Node timeout in ms: how long a node may be unreachable before the others consider it failed.',
  ),
  downAfterMs: text(
    'Down-after in ms: how long the master may be unreachable before a sentinel considers it down.',
  ),
  failoverTimeoutMs: text('Failover timeout in ms: a failed attempt is retried after twice this time.'),
  parallelSyncs: text('Parallel syncs: how many replicas synchronize with a new master at the same time.'),
};

const persistenceStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  const persistence = await prompt.pick<Persistence>({
    placeholder: t('How should nodes persist their data?'),
    items: [
      {
        value: 'aof',
        label: t('Append-only file'),
        detail: t(
          'Logs every write and flushes to disk once per second, so at most one second of writes can be lost.',
        ),
      },
      {
        value: 'rdb',
        label: t('RDB snapshots'),
        detail: t('A snapshot every 1 to 15 minutes, depending on the number of writes.'),
      },
      {
        value: 'none',
        label: t('None'),
        detail: t('A master loses all its data when it restarts, and its replicas then lose theirs too.'),
      },
    ],
    isActive: (value) => value === draft.spec.persistence,
  });
  return persistence && { ...draft, spec: { ...draft.spec, persistence } };
};

/** If a port is taken, the error suggests the next free range. */
async function portsInUseProblem(spec: Spec, field: PortField, context: WizardContext) {
  try {
    const firstFreePort = portRangeOf(await context.withFreePorts(spec), field).first;
    const { first } = portRangeOf(spec, field);
    if (firstFreePort === first) return undefined;
    const inUseMessage = text(
      'Some of these ports are in use. A free range starts at port {0}.',
      firstFreePort,
    );
    const ownerDescription = await context.describePortRangeOwner(first, firstFreePort - first);
    return ownerDescription ? text('{0} {1}', inUseMessage, ownerDescription) : inUseMessage;
  } catch (error) {
    if (error instanceof Failure) return error.what;
    throw error;
  }
}

/** What is wrong with a spec's ports, regardless of which ports are in use; undefined if nothing is. */
export function specPortProblem(spec: Spec, field: PortField): Text | undefined {
  if (field === 'firstPort' || spec.shape !== 'sentinel')
    return specProblems(spec, []).find((p) => p.field === 'firstPort')?.message;
  const { firstSentinelPort: first, sentinels } = spec;
  if (first < 1024) return text('Enter a port number of at least 1024.');
  if (first + sentinels - 1 > 65_535) return text('The last port would be above {0}.', 65_535);
  return portRangesOverlap(spec)
    ? text('These ports are used by the data nodes ({0} and up).', spec.firstPort)
    : undefined;
}

function portRangesOverlap(spec: SentinelSpec): boolean {
  const firstPortAfterDataNodes = spec.firstPort + dataNodeCount(spec);
  return (
    spec.firstSentinelPort < firstPortAfterDataNodes &&
    spec.firstPort < spec.firstSentinelPort + spec.sentinels
  );
}

/** Lets the user add, edit and delete lines for the data nodes' configuration file. */
const extraConfigStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  let lines = draft.spec.extraConfig;
  for (;;) {
    const picked = await prompt.pick<number>({
      placeholder: t('Lines added to every data node’s configuration file'),
      items: [
        ...lines.map((label, value) => ({ value, label })),
        { value: lines.length, label: `$(add) ${t('Add a line…')}` },
        { value: DONE_CHOICE, label: `$(check) ${t('Done')}` },
      ],
      isActive: (value) => value === (lines.length === 0 ? 0 : DONE_CHOICE),
    });
    // Each line was validated when it was entered, so going back counts as done.
    const index = picked ?? DONE_CHOICE;
    if (index === DONE_CHOICE) return { ...draft, spec: { ...draft.spec, extraConfig: lines } };
    const input = await promptForText(prompt.title, {
      prompt: t('A directive and its value, such as hz 20. Leave it empty to delete the line.'),
      value: lines[index] ?? '',
      validate: (line) =>
        validationError(extraConfigProblem(line)) ?? validationWarning(suggestDirectiveSpelling(line)),
    });
    if (input !== undefined) lines = replaceAppendOrDeleteLine(lines, index, input.trim());
  }
};

const OPTION_STEPS = {
  password: authenticationStep,
  tls: tlsStep,
  clients: clientLocationStep,
  masterName: masterNameStep,
  persistence: persistenceStep,
  extraConfig: extraConfigStep,
};

const DONE_CHOICE = -1;

/** Replaces or appends a line; an empty one deletes it. */
const replaceAppendOrDeleteLine = (
  lines: readonly string[],
  index: number,
  line: string,
): readonly string[] => (line === '' ? lines.toSpliced(index, 1) : lines.toSpliced(index, 1, line));

/** The item that finishes the wizard. It describes the topology and warns of unwise settings. */
export function confirmCreationItem(
  { spec, machines }: WizardDraft,
  context: WizardContext,
): PromptChoice<'create'> {
  const { publishOn } = settings.containers();
  const warnings = specWarnings(spec, publishOn, machines ?? context.respondingMachineNames).map(
    (warning) => `$(warning) ${localize(warning)}`,
  );
  return {
    value: 'create',
    label: `$(rocket) ${t('Create {0}', spec.name)}`,
    description: [localize(describeTopologySize(topologySizeOf(spec))), ...warnings].join(' '),
    detail: localize(summarizeSpec(spec)),
  };
}
