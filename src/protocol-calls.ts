/**
 * The calls that the page may make to the extension. The page imports only the types, and the extension loads zod for
 * the first call.
 */
import * as z from 'zod/mini';
import { FAULTS } from './core/model/observed/drill-report';
import { isSlotMoveList, type MigrationMethod, type SlotMove } from './core/model/slots/migration-progress';

/** Actions on a running or interrupted migration; each is also a command. */
const MIGRATION_ACTIONS = ['pause', 'continue', 'cancel', 'finish', 'undo'] as const;

export type PageMigrationAction = (typeof MIGRATION_ACTIONS)[number];

/** Node actions the page offers; each is also a command. */
const PAGE_NODE_ACTIONS = [
  'start',
  'stop',
  'restart',
  'pause',
  'unpause',
  'kill',
  'showLogs',
  'openCli',
  'copyAddress',
  'enterPassword',
  'addReplica',
  'removeNode',
  'drill',
] as const;

export type PageNodeAction = (typeof PAGE_NODE_ACTIONS)[number];

/** Topology actions the page offers; each is also a command. */
const PAGE_TOPOLOGY_ACTIONS = [
  'failover',
  'drill',
  'drillProgram',
  'verify',
  'copyDiagnosis',
  'enterPassword',
  'fix',
  'fixFiles',
  'refreshEngine',
  'startAll',
  'stopAll',
  'heal',
  'showLostWrites',
  'compareBackup',
  'finishTopology',
  'finishAddition',
  'removeTopology',
  'copyConnectionCode',
  'addShard',
  'addReplica',
  'addSentinel',
  'addSentinels',
  'doExerciseStep',
  'endExercise',
  'nextExercise',
  'copyPassword',
  'saveTopologyReport',
  'changeSettings',
  'startTraffic',
  'chooseTraffic',
  'removeTraffic',
] as const;

export type PageTopologyAction = (typeof PAGE_TOPOLOGY_ACTIONS)[number];

/** The settings that a drill report recommends changing. */
const RECOMMENDED_SETTINGS = ['downAfterMs', 'nodeTimeoutMs'] as const;

const REPORT_ACTIONS = ['copyReport', 'saveReport'] as const;

export type DrillReportAction = (typeof REPORT_ACTIONS)[number];

const MOVE_METHODS = ['atomic', 'keyByKey'] as const satisfies readonly MigrationMethod[];

const nodeIdSchema = z.string();
const slotMovesSchema = z.custom<readonly SlotMove[]>(isSlotMoveList);
/** A drill is identified by the time its fault began. */
const drillTimeSchema = z.number();

const commandCallSchema = z.discriminatedUnion('name', [
  z.object({
    name: z.literal('node'),
    node: nodeIdSchema,
    action: z.enum(PAGE_NODE_ACTIONS),
    /** The fault a drill injects; if omitted, the user is asked. */
    fault: z.optional(z.enum(FAULTS)),
    /** The text to type into the terminal that `openCli` opens. */
    line: z.optional(z.string()),
  }),
  z.object({
    name: z.literal('topology'),
    action: z.enum(PAGE_TOPOLOGY_ACTIONS),
    /** Id of the finding to fix. */
    finding: z.optional(z.string()),
    /** The line of a Compose project to show, instead of its patch. */
    place: z.optional(z.object({ file: z.string(), line: z.number() })),
    setting: z.optional(z.enum(RECOMMENDED_SETTINGS)),
    /** Id of the activity's entry about a loss, whose writes to show or whose backup to compare. */
    loss: z.optional(z.string()),
    drill: z.optional(drillTimeSchema),
  }),
  z.object({ name: z.literal('report'), action: z.enum(REPORT_ACTIONS), drill: drillTimeSchema }),
]);

/** An action the user requests on a node, on the whole topology or on a drill report. */
export type PageCommandCall = z.infer<typeof commandCallSchema>;

const queryCallSchema = z.discriminatedUnion('name', [
  /** Per-slot statistics from the servers, answered with a `SlotStats` (core/model/slots/slot-stats.ts). */
  z.object({ name: z.literal('slotStats') }),
  /** The details that polling does not read about a node. */
  z.object({ name: z.literal('nodeDetails'), node: nodeIdSchema }),
  /** The cost of these moves, answered with a `MigrationEstimate` (core/model/slots/migration-progress.ts). */
  z.object({ name: z.literal('estimateMigration'), moves: slotMovesSchema }),
]);

/** A question from the page; the answer is the `PageCallResult`'s value. */
export type PageQueryCall = z.infer<typeof queryCallSchema>;

const migrationCallSchema = z.discriminatedUnion('name', [
  z.object({
    name: z.literal('startMigration'),
    moves: slotMovesSchema,
    method: z.catch(z.optional(z.enum(MOVE_METHODS)), undefined),
  }),
  /** Reverses the moves of an earlier migration, once the user has confirmed that. */
  z.object({ name: z.literal('moveBack'), moves: slotMovesSchema }),
  z.object({ name: z.literal('migration'), action: z.enum(MIGRATION_ACTIONS) }),
]);

/** Starts or controls a migration. The reply comes once the work has begun; `migration` messages report its progress. */
export type MigrationCall = z.infer<typeof migrationCallSchema>;

const consoleCallName = z.literal('console');
const consoleCallSchema = z.discriminatedUnion('action', [
  /** Answered with the text of the last `keep`, without passwords. */
  z.object({ name: consoleCallName, action: z.literal('replay') }),
  /** Keeps the input that has not been sent, in case the page is discarded. */
  z.object({ name: consoleCallName, action: z.literal('keep'), unsent: z.string() }),
  z.object({ name: consoleCallName, action: z.literal('cancel'), node: nodeIdSchema }),
  /** Ends the SUBSCRIBE or MONITOR of an entry. */
  z.object({ name: consoleCallName, action: z.literal('stop'), entry: z.string() }),
  /** Answered with the node's `ServerCommandInfo`s (learn/console/command-list.ts). */
  z.object({ name: consoleCallName, action: z.literal('commands'), node: nodeIdSchema }),
  /** Answered with whether the command succeeded. */
  z.object({
    name: consoleCallName,
    action: z.literal('run'),
    node: nodeIdSchema,
    line: z.string(),
    isPasted: z.boolean(),
  }),
]);

/** Calls of the console. Their results arrive in `console` messages. Only the extension closes the console. */
export type ConsoleCall = z.infer<typeof consoleCallSchema> | { name: 'console'; action: 'close' };

const stepFields = { name: z.literal('step'), step: z.number() };
const exerciseStepCallSchema = z.discriminatedUnion('action', [
  /** `choice` counts from 1. */
  z.object({ ...stepFields, action: z.literal('answer'), choice: z.number() }),
  /** Records the request. The page shows the help once that has succeeded. */
  z.object({ ...stepFields, action: z.literal('help'), help: z.enum(['hint', 'findings', 'solution']) }),
  z.object({ ...stepFields, action: z.enum(['run', 'cancel', 'beginAgain']) }),
]);

/** Calls about the step of an exercise that the learner sees. Only the extension starts and ends the watching. */
export type ExerciseStepCall =
  | z.infer<typeof exerciseStepCallSchema>
  | { name: 'step'; action: 'watch' }
  | { name: 'step'; action: 'unwatch' };

/** Cancels the drill that this window runs on the topology. */
const cancelDrillCallSchema = z.object({ name: z.literal('cancelDrill') });

export type CancelDrillCall = z.infer<typeof cancelDrillCallSchema>;

/** Takes these entries about lost data out of the header. */
const dismissLossesCallSchema = z.object({ name: z.literal('dismissLosses'), entries: z.array(z.string()) });

export type DismissLossesCall = z.infer<typeof dismissLossesCallSchema>;

/** Runs a remedy offered with a failed call. */
const remedyCallSchema = z.object({ name: z.literal('remedy'), id: z.number() });

/** A call that the extension handles for a topology. */
export type TopologyPageCall =
  | PageCommandCall
  | PageQueryCall
  | MigrationCall
  | ConsoleCall
  | ExerciseStepCall
  | CancelDrillCall
  | DismissLossesCall;

export type PageCall = TopologyPageCall | z.infer<typeof remedyCallSchema>;

const pageCallSchema = z.union([
  commandCallSchema,
  queryCallSchema,
  migrationCallSchema,
  consoleCallSchema,
  exerciseStepCallSchema,
  cancelDrillCallSchema,
  dismissLossesCallSchema,
  remedyCallSchema,
]);

/** Undefined if it is malformed or not one of ours. */
export const parsePageCall = (call: unknown): PageCall | undefined => pageCallSchema.safeParse(call).data;
