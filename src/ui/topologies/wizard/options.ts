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
import { suggestSpelling } from '../../../topologies/create/rejected-line';
import {
  describeAuth,
  describeClients,
  describeExtraConfig,
  describeMemoryLimit,
  describePersistence,
  describeSize,
  formatMilliseconds,
  formatPortRange,
  sizeOf,
  specWarnings,
  summarizeSpec,
} from '../../../topologies/create/spec-summary';
import {
  askForLine,
  askSteps,
  type PromptChoice,
  type PromptStep,
  validationError,
  validationWarning,
} from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { clientsStep, masterNameStep, passwordStep, tlsStep } from './access';
import type { WizardContext, WizardDraft } from './draft';
import { numberStep, validateFields } from './shape-size';

/**
 * Shows every option with its current value until the user creates the topology or goes back.
 * @param saveDraft gets the draft after each question
 * @returns false to return to the summary
 */
export async function showOptionsMenu(
  title: string,
  context: WizardContext,
  startDraft: WizardDraft,
  saveDraft: (draft: WizardDraft) => void,
): Promise<boolean> {
  let draft = startDraft;
  let lastChoice: OptionId | 'create' = 'create';
  const sequence = { title: t('{0}: Options', title), isNested: true };
  const menu: PromptStep<OptionId | 'create'> = (ask, active) =>
    ask.pick<OptionId | 'create'>({
      placeholder: t('Select an option to change, or Create'),
      items: [createItem(draft, context), ...optionRows(draft.spec).map(optionItem)],
      isActive: (value) => value === active,
    });
  for (;;) {
    const chosen: OptionId | 'create' | undefined = await askSteps(sequence, [menu], lastChoice);
    if (chosen === undefined || chosen === 'create') return chosen === 'create';
    lastChoice = chosen;
    draft = (await askSteps(sequence, [optionStep(chosen, context)], draft)) ?? draft;
    saveDraft(draft);
  }
}

const optionItem = ({ id, label, value }: OptionRow): PromptChoice<OptionId> => ({
  value: id,
  label: localize(label),
  description: localize(value),
});

export type OptionId = NumberOption | keyof typeof OPTION_STEPS;

export interface OptionRow<Id = OptionId> {
  readonly id: Id;
  readonly label: Text;
  readonly value: Text;
}

/** The options for a spec's shape, each with its current value. */
export function optionRows(spec: Spec): OptionRow[] {
  const formatPorts = (field: PortField): string => formatPortRange(portRangeOf(spec, field));
  return [
    optionRow('firstPort', text('First port'), formatPorts('firstPort')),
    ...(spec.shape === 'sentinel'
      ? [optionRow('firstSentinelPort', text('First sentinel port'), formatPorts('firstSentinelPort'))]
      : []),
    optionRow('password', text('Password or users'), authValue(spec)),
    optionRow('tls', text('TLS'), spec.tls ? text('required') : text('none')),
    optionRow('persistence', text('Persistence'), describePersistence(spec.persistence)),
    optionRow('maxmemoryMb', text('Memory limit'), describeMemoryLimit(spec)),
    ...shapeRows(spec),
    optionRow('extraConfig', text('Configuration lines'), describeExtraConfig(spec)),
  ];
}

/** @param value a string if it is the same in every language */
function optionRow(id: OptionId, label: Text, value: Text | string): OptionRow {
  return { id, label, value: typeof value === 'string' ? text('{0}', value) : value };
}

function authValue(spec: Spec): Text {
  if (spec.auth === 'users') return describeAuth(spec);
  return spec.auth === 'password' ? text('set') : text('none');
}

function shapeRows(spec: Spec): OptionRow[] {
  if (spec.shape === 'replication') return [];
  const clients = optionRow('clients', text('Clients'), describeClients(spec));
  if (spec.shape === 'cluster')
    return [
      optionRow('nodeTimeoutMs', text('Node timeout'), formatMilliseconds(spec.nodeTimeoutMs)),
      clients,
    ];
  return [
    optionRow('downAfterMs', text('Down after'), formatMilliseconds(spec.downAfterMs)),
    optionRow('failoverTimeoutMs', text('Failover timeout'), formatMilliseconds(spec.failoverTimeoutMs)),
    optionRow('parallelSyncs', text('Parallel syncs'), String(spec.parallelSyncs)),
    optionRow('masterName', text('Master name'), masterNameOf(spec)),
    clients,
  ];
}

export function optionStep(id: OptionId, context: WizardContext): PromptStep<WizardDraft> {
  if (!isNumberOption(id)) return OPTION_STEPS[id];
  return numberStep(id, localize(NUMBER_PROMPTS[id]), async (spec) =>
    id === 'firstPort' || id === 'firstSentinelPort'
      ? validationError(portProblem(spec, id) ?? (await portsInUseProblem(spec, id, context)))
      : validateFields(spec, [id]),
  );
}

const isNumberOption = (id: OptionId): id is NumberOption => id in NUMBER_PROMPTS;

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

const persistenceStep: PromptStep<WizardDraft> = async (ask, draft) => {
  const persistence = await ask.pick<Persistence>({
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
    const inUse = text('Some of these ports are in use. A free range starts at port {0}.', firstFreePort);
    const holder = await context.holderOfPorts(first, firstFreePort - first);
    return holder ? text('{0} {1}', inUse, holder) : inUse;
  } catch (error) {
    if (error instanceof Failure) return error.what;
    throw error;
  }
}

/** What is wrong with a spec's ports, regardless of which ports are in use; undefined if nothing is. */
export function portProblem(spec: Spec, field: PortField): Text | undefined {
  if (field === 'firstPort' || spec.shape !== 'sentinel')
    return specProblems(spec, []).find((p) => p.field === 'firstPort')?.what;
  const { firstSentinelPort: first, sentinels } = spec;
  if (first < 1024) return text('Enter a port number of at least 1024.');
  if (first + sentinels - 1 > 65_535) return text('The last port would be above {0}.', 65_535);
  return portRangesOverlap(spec)
    ? text('These ports are used by the data nodes ({0} and up).', spec.firstPort)
    : undefined;
}

function portRangesOverlap(spec: SentinelSpec): boolean {
  const dataEnd = spec.firstPort + dataNodeCount(spec);
  return spec.firstSentinelPort < dataEnd && spec.firstPort < spec.firstSentinelPort + spec.sentinels;
}

/** Lets the user add, edit and delete lines for the data nodes' configuration file. */
const extraLinesStep: PromptStep<WizardDraft> = async (ask, draft) => {
  let lines = draft.spec.extraConfig;
  for (;;) {
    const picked = await ask.pick<number>({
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
    const input = await askForLine(ask.title, {
      prompt: t('A directive and its value, such as hz 20. Leave it empty to delete the line.'),
      value: lines[index] ?? '',
      validate: (line) =>
        validationError(extraConfigProblem(line)) ?? validationWarning(suggestSpelling(line)),
    });
    if (input !== undefined) lines = withLine(lines, index, input.trim());
  }
};

const OPTION_STEPS = {
  password: passwordStep,
  tls: tlsStep,
  clients: clientsStep,
  masterName: masterNameStep,
  persistence: persistenceStep,
  extraConfig: extraLinesStep,
};

const DONE_CHOICE = -1;

/** Replaces or appends a line; an empty one deletes it. */
const withLine = (lines: readonly string[], index: number, line: string): readonly string[] =>
  line === '' ? lines.toSpliced(index, 1) : lines.toSpliced(index, 1, line);

/** The item that finishes the wizard. It describes the topology and warns of unwise settings. */
export function createItem({ spec, machines }: WizardDraft, context: WizardContext): PromptChoice<'create'> {
  const { publishOn } = settings.containers();
  const warnings = specWarnings(spec, publishOn, machines ?? context.machines).map(
    (warning) => `$(warning) ${localize(warning)}`,
  );
  return {
    value: 'create',
    label: `$(rocket) ${t('Create {0}', spec.name)}`,
    description: [localize(describeSize(sizeOf(spec))), ...warnings].join(' '),
    detail: localize(summarizeSpec(spec)),
  };
}
