import type { ClientLocation } from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import type { JoiningNode, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { PORT_FIELDS, type Spec } from '../../core/model/spec';
import { joinTexts, type Text, text, withEditorWording } from '../../core/model/text';
import type { RollingRestartChange, SettingValues } from '../servers/node-change';
import type { WantedSetting } from './settings';
import type { ApplyGoal } from './wanted-spec';

/** A field that is not as wanted. */
export interface SpecDifference {
  /** Its name in a topology file. */
  readonly field: string;
  /** For display. Lists all values if the nodes disagree; empty if it is not set. */
  readonly from: string;
  /** The same as `from` if the change was begun, but not finished. */
  readonly to: string;
  /** False if only a new topology can have the wanted value. */
  readonly canChangeInPlace: boolean;
}

export const isPortDifference = ({ field }: SpecDifference): boolean =>
  PORT_FIELDS.some((name) => name === field);

export function describeDifference(difference: SpecDifference): Text {
  const { from, to } = difference;
  const field = fieldTitle(difference.field);
  if (from === to) return text('{0}: the last change was not finished', field);
  return isPortDifference(difference)
    ? text('{0}: {1} → {2}, which needs a new topology', field, from, to)
    : text('{0}: {1} → {2}', field, from || text('not set'), to || text('not set'));
}

/** Only a new topology can be as wanted. Nothing was changed. */
export class CannotChangeInPlaceFailure extends Failure {
  constructor(
    /** The wanted spec, with the name and ports of the existing topology. */
    readonly wantedSpec: Spec,
    readonly differences: readonly SpecDifference[],
  ) {
    const list = joinTexts(differences.map(describeDifference), '; ') ?? '';
    super(text('{0} cannot be changed in place ({1})', wantedSpec.name, list), {
      next: text('Nothing was changed. Create a new topology with a copy of the data instead.'),
    });
  }
}

interface RemoveNodesStep {
  readonly kind: 'remove';
  readonly nodes: readonly NodeSnapshot[];
}

export type ResizeStep =
  | { readonly kind: 'addReplica'; readonly master: NodeSnapshot }
  | { readonly kind: 'addShard'; readonly replicas: number }
  | { readonly kind: 'addSentinels'; readonly count: number; readonly quorum: number }
  | {
      readonly kind: 'moveSlots';
      readonly slots: number;
      readonly masters: number;
      readonly drainedMasters: readonly NodeSnapshot[];
    }
  | RemoveNodesStep;

export type ApplyStep =
  | { readonly kind: 'discardAdditions'; readonly nodes: readonly JoiningNode[] }
  | { readonly kind: 'finishMigration' }
  | RemoveNodesStep
  | { readonly kind: 'restart'; readonly change: RollingRestartChange }
  | { readonly kind: 'configure' | 'configureSentinels'; readonly values: SettingValues }
  | { readonly kind: 'announce'; readonly clients: ClientLocation }
  /** These steps are planned again when their turn comes, because earlier steps may change roles and slots. */
  | { readonly kind: 'resize'; readonly steps: readonly ResizeStep[] };

/** Everything that applying a request will do, as plain data. */
export interface ApplyPlan {
  readonly topology: TopologySnapshot;
  readonly goal: ApplyGoal;
  readonly wantedSettings: readonly WantedSetting[];
  readonly differences: readonly SpecDifference[];
  readonly steps: readonly ApplyStep[];
  /** The losses that the user has to accept. */
  readonly losses: readonly Text[];
  /** How to avoid the losses, unless a higher memory limit would. */
  readonly lossAvoidanceAdvice?: Text | undefined;
}

export const allApplySteps = ({ steps }: ApplyPlan): (ApplyStep | ResizeStep)[] =>
  steps.flatMap<ApplyStep | ResizeStep>((step) => (step.kind === 'resize' ? step.steps : step));

export const applyStepKindsOf = (plan: ApplyPlan): Set<(ApplyStep | ResizeStep)['kind']> =>
  new Set(allApplySteps(plan).map(({ kind }) => kind));

export const nodesRemovedBy = (plan: ApplyPlan): NodeSnapshot[] =>
  allApplySteps(plan).flatMap((step) => (step.kind === 'remove' ? step.nodes : []));

export const planChangesAnything = ({ differences, steps, topology }: ApplyPlan): boolean =>
  differences.length > 0 || steps.length > 0 || topology.unfinishedChange !== undefined;

/** The result of a change, after it was read back from the servers. */
export interface ApplySpecResult {
  /** False if everything was as wanted already. */
  readonly hasChanged: boolean;
  readonly differences: readonly SpecDifference[];
  /** One sentence. */
  readonly summary: Text;
  readonly remarks: readonly Text[];
  readonly programImpacts: readonly ClientProgramImpact[];
  /** The name of the backup that was taken before a version change. */
  readonly backupName?: string | undefined;
}

/** The titles of fields, as in the wizard, and with the unit that a field's name ends in. */
const FIELD_TITLES: ReadonlyMap<string, Text> = new Map([
  ['appRights', text('Rights of programs')],
  ['auth', text('Password or users')],
  ['clients', text('Clients')],
  ['downAfterMs', text('Down after, in ms')],
  ['extraConfig', text('Configuration lines')],
  ['failoverTimeoutMs', text('Failover timeout in ms')],
  ['firstPort', text('First port')],
  ['firstSentinelPort', text('First sentinel port')],
  ['image', text('Image')],
  ['masterName', text('Master name')],
  ['masters', text('Shards')],
  ['maxmemoryMb', text('Memory limit in MB')],
  ['nodeTimeoutMs', text('Node timeout in ms')],
  ['parallelSyncs', text('Parallel syncs')],
  ['persistence', text('Persistence')],
  ['quorum', text('Quorum')],
  ['replicas', text('Replicas')],
  ['replicasPerMaster', text('Replicas per master')],
  ['sentinels', text('Sentinels')],
  ['shape', text('Shape')],
  ['tls', text('TLS')],
]);

/** A field of a topology: in the editor by its title, and elsewhere by its name in a topology file. */
function fieldTitle(field: string): Text | string {
  const title = FIELD_TITLES.get(field);
  return title ? withEditorWording(text('{0}', field), title) : field;
}
