import { Failure } from '../../../core/model/failure';
import {
  dataNodeCount,
  masterNameOf,
  type Persistence,
  type PortField,
  portsIn,
  type SentinelSpec,
  type Spec,
} from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { extraConfigProblem, specProblems } from '../../../core/model/validate-spec';
import { misspelling } from '../../../topologies/create/rejected-line';
import {
  describeAuth,
  describeClients,
  describeExtra,
  describeMemory,
  describePersistence,
  describeSize,
  describeTime,
  portRange,
  sizeOf,
  specWarnings,
  summary,
} from '../../../topologies/create/spec-summary';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { clientsStep, masterNameStep, passwordStep, tlsStep } from './access';
import type { Draft, WizardContext } from './draft';
import { askInTurn, askLine, type Choice, forbid, type Step, warn } from './prompt';
import { numberStep, remarkOn } from './shape-size';

/**
 * Shows every option with its current value until the user creates the topology or goes back.
 * @param keep gets the draft after each question
 * @returns false to return to the summary
 */
export async function optionsMenu(
  title: string,
  context: WizardContext,
  start: Draft,
  keep: (draft: Draft) => void,
): Promise<boolean> {
  let draft = start;
  let last: OptionId | 'create' = 'create';
  const sequence = { title: t('{0}: Options', title), within: true };
  const menu: Step<OptionId | 'create'> = (ask, active) =>
    ask.pick<OptionId | 'create'>({
      placeholder: t('Select an option to change, or Create'),
      items: [createItem(draft, context), ...optionRows(draft.spec).map(optionItem)],
      isActive: (value) => value === active,
    });
  for (;;) {
    const chosen: OptionId | 'create' | undefined = await askInTurn(sequence, [menu], last);
    if (chosen === undefined || chosen === 'create') return chosen === 'create';
    last = chosen;
    draft = (await askInTurn(sequence, [optionStep(chosen, context)], draft)) ?? draft;
    keep(draft);
  }
}

const optionItem = ({ id, label, value }: OptionRow): Choice<OptionId> => ({
  value: id,
  label: localize(label),
  description: localize(value),
});

export type OptionId = NumberOption | keyof typeof STEPS;

export interface OptionRow<Id = OptionId> {
  readonly id: Id;
  readonly label: Text;
  readonly value: Text;
}

/** The options for a spec's shape, each with its current value. */
export function optionRows(spec: Spec): OptionRow[] {
  const ports = (field: PortField): string => portRange(portsIn(spec, field));
  return [
    row('firstPort', text('First port'), ports('firstPort')),
    ...(spec.shape === 'sentinel'
      ? [row('firstSentinelPort', text('First sentinel port'), ports('firstSentinelPort'))]
      : []),
    row('password', text('Password or users'), authValue(spec)),
    row('tls', text('TLS'), spec.tls ? text('required') : text('none')),
    row('persistence', text('Persistence'), describePersistence(spec.persistence)),
    row('maxmemoryMb', text('Memory limit'), describeMemory(spec)),
    ...shapeRows(spec),
    row('extraConfig', text('Configuration lines'), describeExtra(spec)),
  ];
}

/** @param value a string if it is the same in every language */
function row(id: OptionId, label: Text, value: Text | string): OptionRow {
  return { id, label, value: typeof value === 'string' ? text('{0}', value) : value };
}

function authValue(spec: Spec): Text {
  if (spec.auth === 'users') return describeAuth(spec);
  return spec.auth === 'password' ? text('set') : text('none');
}

function shapeRows(spec: Spec): OptionRow[] {
  if (spec.shape === 'replication') return [];
  const clients = row('clients', text('Clients'), describeClients(spec));
  if (spec.shape === 'cluster')
    return [row('nodeTimeoutMs', text('Node timeout'), describeTime(spec.nodeTimeoutMs)), clients];
  return [
    row('downAfterMs', text('Down after'), describeTime(spec.downAfterMs)),
    row('failoverTimeoutMs', text('Failover timeout'), describeTime(spec.failoverTimeoutMs)),
    row('parallelSyncs', text('Parallel syncs'), String(spec.parallelSyncs)),
    row('masterName', text('Master name'), masterNameOf(spec)),
    clients,
  ];
}

export function optionStep(id: OptionId, context: WizardContext): Step<Draft> {
  if (!isNumberOption(id)) return STEPS[id];
  return numberStep(id, localize(prompts[id]), async (spec) =>
    id === 'firstPort' || id === 'firstSentinelPort'
      ? forbid(portProblem(spec, id) ?? (await taken(spec, id, context)))
      : remarkOn(spec, [id]),
  );
}

const isNumberOption = (id: OptionId): id is NumberOption => id in prompts;

type NumberOption = keyof typeof prompts;

const prompts = {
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

const persistenceStep: Step<Draft> = async (ask, draft) => {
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
async function taken(spec: Spec, field: PortField, context: WizardContext) {
  try {
    const free = portsIn(await context.withFreePorts(spec), field).first;
    const { first } = portsIn(spec, field);
    if (free === first) return undefined;
    const inUse = text('Some of these ports are in use. A free range starts at port {0}.', free);
    const holder = await context.holderOfPorts(first, free - first);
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
  return overlap(spec)
    ? text('These ports are used by the data nodes ({0} and up).', spec.firstPort)
    : undefined;
}

function overlap(spec: SentinelSpec): boolean {
  const dataEnd = spec.firstPort + dataNodeCount(spec);
  return spec.firstSentinelPort < dataEnd && spec.firstPort < spec.firstSentinelPort + spec.sentinels;
}

/** Lets the user add, edit and delete lines for the data nodes' configuration file. */
const extraLinesStep: Step<Draft> = async (ask, draft) => {
  let lines = draft.spec.extraConfig;
  for (;;) {
    const picked = await ask.pick<number>({
      placeholder: t('Lines added to every data node’s configuration file'),
      items: [
        ...lines.map((label, value) => ({ value, label })),
        { value: lines.length, label: `$(add) ${t('Add a line…')}` },
        { value: DONE, label: `$(check) ${t('Done')}` },
      ],
      isActive: (value) => value === (lines.length === 0 ? 0 : DONE),
    });
    // Each line was validated when it was entered, so going back counts as done.
    const chosen = picked ?? DONE;
    if (chosen === DONE) return { ...draft, spec: { ...draft.spec, extraConfig: lines } };
    const typed = await askLine(ask.title, {
      prompt: t('A directive and its value, such as hz 20. Leave it empty to delete the line.'),
      value: lines[chosen] ?? '',
      validate: (line) => forbid(extraConfigProblem(line)) ?? warn(misspelling(line)),
    });
    if (typed !== undefined) lines = withLine(lines, chosen, typed.trim());
  }
};

const STEPS = {
  password: passwordStep,
  tls: tlsStep,
  clients: clientsStep,
  masterName: masterNameStep,
  persistence: persistenceStep,
  extraConfig: extraLinesStep,
};

const DONE = -1;

/** Replaces or appends a line; an empty one deletes it. */
const withLine = (lines: readonly string[], at: number, line: string): readonly string[] =>
  line === '' ? lines.toSpliced(at, 1) : lines.toSpliced(at, 1, line);

/** The item that finishes the wizard. It describes the topology and warns of unwise settings. */
export function createItem({ spec, machines }: Draft, context: WizardContext): Choice<'create'> {
  const { publishOn } = settings.containers();
  const warnings = specWarnings(spec, publishOn, machines ?? context.machines).map(
    (what) => `$(warning) ${localize(what)}`,
  );
  return {
    value: 'create',
    label: `$(rocket) ${t('Create {0}', spec.name)}`,
    description: [localize(describeSize(sizeOf(spec))), ...warnings].join(' '),
    detail: localize(summary(spec)),
  };
}
