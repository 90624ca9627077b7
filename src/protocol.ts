import type { ActivityEntry, ActivityLogChange } from './core/model/activity-entry';
import type { ClientAccess } from './core/model/observed/client-access';
import type { NextStartSummary } from './core/model/observed/next-start';
import type { FailoverCondition } from './core/model/rules/examination';
import type { Finding } from './core/model/rules/rule';
import type { LastMigrationOutcome, MigrationProgress } from './core/model/slots/migration-progress';
import type {
  ClusterView,
  DataPollResult,
  NodeSnapshot,
  PollResult,
  TopologySnapshot,
} from './core/model/snapshot';
import type { Text } from './core/model/text';
import {
  type Guard,
  isBoolean,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  recordWithValues,
} from './core/model/util/guards';
import { isRecord, isStringArray } from './core/model/util/json';
import type { OutagePeriod } from './core/monitor/history/outage-log';
import type { HistorySeriesByNode } from './core/monitor/history/replication-history';
import { isActivityEntry } from './core/stored/activity';
import { isRunningDrill, type RunningDrill } from './drills/drill/running-drills';
import { type ConnectedProgram, isConnectedProgramList } from './drills/programs/program-identity';
import { type ConsoleUpdate, isConsoleEntry } from './learn/console/entry';
import type { PageCall } from './protocol-calls';

export type * from './protocol-calls';

type NodeDetailsPart =
  | { readonly rows: readonly (readonly [name: string, value: string])[] }
  /** Laid out for a fixed-width font. */
  | { readonly lines: string }
  | { readonly note: string };

/** Read at one time, in the user's language, and without secrets. */
export interface PageNodeDetails {
  readonly notes: readonly string[];
  readonly sections: readonly { readonly title: string; readonly parts: readonly NodeDetailsPart[] }[];
}

/** Messages from the page to the extension. */
export type MessageToExtension<Call = PageCall> =
  | { readonly kind: 'ready' }
  | { readonly kind: 'call'; readonly id: number; readonly call: Call }
  /** The user chose the table or the diagram; dashboards opened from now on begin with the same. */
  | { readonly kind: 'showTable'; readonly asTable: boolean }
  /** The user hid, opened or resized the console; dashboards opened from now on begin with the same. */
  | ({ readonly kind: 'consoleLayout' } & ConsoleLayout)
  /** The page could not process a message. */
  | { readonly kind: 'refused'; readonly why: string };

export interface ConsoleLayout {
  readonly isHidden: boolean;
  /** px; undefined unless the user has dragged it. */
  readonly height?: number | undefined;
  /** The id of the node that was picked last. VS Code saves a page's own state only seconds later, which a reload loses. */
  readonly node?: string | undefined;
}

export function readConsoleLayout(value: unknown): ConsoleLayout {
  if (!isRecord(value)) return { isHidden: false };
  const height = typeof value.height === 'number' ? value.height : undefined;
  return {
    isHidden: value.isHidden === true,
    height,
    node: typeof value.node === 'string' ? value.node : undefined,
  };
}

/** Validates a message from the page, but not the call in it; undefined if it is malformed or not one of ours. */
export function parseMessageToExtension(value: unknown): MessageToExtension<unknown> | undefined {
  if (!isRecord(value)) return undefined;
  if (value.kind === 'ready') return { kind: 'ready' };
  if (value.kind === 'showTable' && typeof value.asTable === 'boolean')
    return { kind: 'showTable', asTable: value.asTable };
  if (value.kind === 'consoleLayout') return { kind: 'consoleLayout', ...readConsoleLayout(value) };
  if (value.kind === 'refused' && typeof value.why === 'string') return { kind: 'refused', why: value.why };
  return value.kind === 'call' && Number.isSafeInteger(value.id)
    ? { kind: 'call', id: Number(value.id), call: value.call }
    : undefined;
}

/** The part of a topology the page receives. It leaves out the spec, and with it everything the user typed. */
export type PageSnapshot = Omit<TopologySnapshot, 'spec'>;

/**
 * A node in an update. A cluster node's view of all the other nodes makes up most of its poll result and seldom changes:
 * `same` stands for the view in the previous message.
 */
export interface UpdatedNode extends Omit<NodeSnapshot, 'pollResult'> {
  readonly pollResult:
    | Exclude<PollResult, DataPollResult>
    | (Omit<DataPollResult, 'cluster'> & { readonly cluster: ClusterView | 'same' | undefined });
}

/** Changes since the previous revision: only nodes that differ are sent; `allNodeIds` lists every node that exists. */
export interface PageUpdate
  extends Pick<
    TopologySnapshot,
    'revision' | 'name' | 'shape' | 'state' | 'joiningNodes' | 'exercise' | 'runningOperations' | 'partition'
  > {
  readonly changedNodes: readonly UpdatedNode[];
  readonly allNodeIds: readonly string[];
}

/** Messages from the extension to the page. */
export type MessageToPage =
  | {
      readonly kind: 'hydrate';
      readonly snapshot: PageSnapshot;
      /** Name of the engine, shown in the header. */
      readonly engineName: string;
      /** Set if the topology was created with TLS. */
      readonly tls?: true;
      /** Translations of the English templates; empty if the display language is English. */
      readonly translations: Readonly<Record<string, string>>;
      /** The extension's clock, ms, from which the page computes ages. */
      readonly now: number;
      /** The last five minutes of every node. */
      readonly history: HistorySeriesByNode;
      /** The newest entries, oldest first. */
      readonly activity: readonly ActivityEntry[];
    }
  | {
      readonly kind: 'update';
      readonly update: PageUpdate;
      readonly now: number;
      /** Points added since the previous message. `update.allNodeIds` tells which nodes still exist. */
      readonly history: HistorySeriesByNode;
    }
  /** Changes of the activity since the previous message of this kind, or since hydration. */
  | ({ readonly kind: 'activity' } & ActivityLogChange)
  /** The migration this window is running, or how the last one ended. Both are undefined if there was none. */
  | ({ readonly kind: 'migration' } & MigrationStatus)
  | ({ readonly kind: 'console' } & ConsoleUpdate)
  | ({ readonly kind: 'open' } & RequestedDashboardView)
  /** A node was selected in the tree. If the page shows a node's details, it shows this one's. */
  | { readonly kind: 'selected'; readonly node: string }
  /** Findings, worst first. Until the first of these messages arrives, the page shows none. */
  | { readonly kind: 'findings'; readonly findings: readonly Finding[] }
  /** The checks that the findings could not include. */
  | { readonly kind: 'notChecked'; readonly what: Text | undefined }
  /** The conditions of an automatic failover. Until the first of these messages arrives, the page shows none. */
  | { readonly kind: 'conditions'; readonly conditions: readonly FailoverCondition[] }
  /** Whether a client can connect, from each location at which it may run. */
  | { readonly kind: 'access'; readonly access: ClientAccess | undefined }
  /** The result of the next start of a Compose project. */
  | { readonly kind: 'nextStart'; readonly next: NextStartSummary | undefined }
  | { readonly kind: 'step'; readonly status: ExerciseStepStatus | undefined }
  /** The user's programs. Until the first of these messages arrives, the page shows none. */
  | { readonly kind: 'programs'; readonly programs: readonly ConnectedProgram[] }
  /** The drill that is under way; undefined once it has ended. */
  | { readonly kind: 'drill'; readonly drill: RunningDrill | undefined }
  /** The outages of the last five minutes. Until the first of these messages arrives, the page shows none. */
  | { readonly kind: 'outages'; readonly outages: readonly OutagePeriod[] }
  /** The topology no longer exists. */
  | { readonly kind: 'gone' }
  /** The engine is not responding, so the page shows stale data; undefined once it responds again. */
  | { readonly kind: 'engine'; readonly engineError: Text | undefined }
  /** Whether the editor is waiting for the user to answer a question. */
  | { readonly kind: 'asking'; readonly isAsking: boolean }
  /** A call is still in progress; sent every {@link CALL_HEARTBEAT_INTERVAL_MS} until the reply. */
  | { readonly kind: 'working'; readonly id: number }
  | { readonly kind: 'reply'; readonly id: number; readonly result: PageCallResult };

/** Interval of `working` messages, ms. If they stop arriving, the page says that it is still waiting. */
export const CALL_HEARTBEAT_INTERVAL_MS = 10_000;

/** The state of an exercise's step that one window knows, beyond the notes on the engine. */
export interface ExerciseStepStatus {
  readonly step: number;
  /** Why its checks do not pass. */
  readonly checkFailureReason?: Text | undefined;
  /** Set while its actions run. */
  readonly progressMessage?: Text | undefined;
  /** Why the learner's last request failed, in the user's language. */
  readonly requestError?: string | undefined;
}

export interface MigrationStatus {
  readonly progress?: MigrationProgress | undefined;
  readonly lastOutcome?: LastMigrationOutcome | undefined;
}

/** The forms for moving slots. */
const SLOT_MOVE_FORMS = ['reshard', 'rebalance', 'drain', 'moveSlot'] as const;

export type SlotMoveForm = (typeof SLOT_MOVE_FORMS)[number];

/**
 * The view that a command asks a dashboard to open: a form, optionally with a node selected, a drill report, the
 * console, a node, or the topology instead of an open report.
 */
export type RequestedDashboardView =
  | { readonly closesReport: true }
  | { readonly form: SlotMoveForm; readonly node?: string }
  /** The drill, identified by the time its fault began. */
  | { readonly drillFaultAt: number }
  /** The id of the node to type on. */
  | { readonly consoleNodeId: string }
  /** The id of the node whose details to show. */
  | { readonly detailsNodeId: string };

/** `value` is the answer to a `PageQueryCall`; actions have none. */
export type PageCallResult =
  | { readonly ok: true; readonly value?: unknown }
  | { readonly ok: false; readonly message: string; readonly remedies?: readonly OfferedRemedy[] };

/** A button for something that helps after a failure. */
export interface OfferedRemedy {
  readonly id: number;
  readonly title: string;
}

const isUpdatedNode = objectWith({
  id: isString,
  pollResult: objectWith({ cluster: optional((view) => view === 'same' || isRecord(view)) }),
});

const isFinding = objectWith({ id: isString, what: isRecord, evidence: Array.isArray, remedy: isRecord });

const REQUESTED_VIEW_GUARDS: readonly Guard[] = [
  objectWith({ closesReport: (value) => value === true }),
  objectWith({ form: oneOf(SLOT_MOVE_FORMS), node: optional(isString) }),
  objectWith({ drillFaultAt: isNumber }),
  objectWith({ consoleNodeId: isString }),
  objectWith({ detailsNodeId: isString }),
];

const GUARDS_BY_KIND: Readonly<Record<MessageToPage['kind'], Guard>> = {
  hydrate: objectWith({
    snapshot: objectWith({ nodes: Array.isArray }),
    translations: isRecord,
    history: recordWithValues(isRecord),
    activity: listOf(isActivityEntry),
  }),
  update: objectWith({
    update: objectWith({ changedNodes: listOf(isUpdatedNode), allNodeIds: isStringArray }),
    history: recordWithValues(isRecord),
  }),
  activity: objectWith({ changedEntries: listOf(isActivityEntry), removedIds: isStringArray }),
  migration: objectWith({ progress: optional(isRecord), lastOutcome: optional(isRecord) }),
  console: objectWith({ promptSuffixByNode: isRecord, entries: listOf(isConsoleEntry) }),
  open: (view) => REQUESTED_VIEW_GUARDS.some((guard) => guard(view)),
  selected: objectWith({ node: isString }),
  findings: objectWith({ findings: listOf(isFinding) }),
  notChecked: isRecord,
  conditions: objectWith({ conditions: listOf(isRecord) }),
  access: objectWith({ access: optional(isRecord) }),
  nextStart: objectWith({ next: optional(objectWith({ problems: Array.isArray })) }),
  step: objectWith({ status: optional(isRecord) }),
  programs: objectWith({ programs: isConnectedProgramList }),
  drill: objectWith({ drill: optional(isRunningDrill) }),
  outages: objectWith({ outages: listOf(Array.isArray) }),
  gone: isRecord,
  engine: isRecord,
  asking: objectWith({ isAsking: isBoolean }),
  working: objectWith({ id: Number.isSafeInteger }),
  reply: objectWith({ id: Number.isSafeInteger, result: isRecord }),
};

const hasKind = objectWith<MessageToPage>({ kind: oneOf(Object.keys(GUARDS_BY_KIND)) });

/** Defaults for fields that are omitted from a message when they are empty. */
const DEFAULTS_BY_KIND: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  hydrate: { history: {}, activity: [] },
  update: { history: {} },
  activity: { changedEntries: [], removedIds: [] },
};

/** Validates the outer structure of a message from the extension; undefined if it is malformed or not one of ours. */
export function parseMessageToPage(raw: unknown): MessageToPage | undefined {
  if (!hasKind(raw)) return undefined;
  const message = { ...DEFAULTS_BY_KIND[raw.kind], ...raw };
  return GUARDS_BY_KIND[raw.kind](message) ? message : undefined;
}
