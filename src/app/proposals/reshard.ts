import { assertPossible } from '../../domain/model/conditions';
import { Failure } from '../../domain/model/failure';
import { formatBytes, formatCount } from '../../domain/model/format';
import { countSlots, formatSlots } from '../../domain/model/slot-ranges';
import type { Move } from '../../domain/model/slots/move';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { type Text, text } from '../../domain/model/text';
import { findNodeByName } from '../../domain/model/topology';
import {
  type MigrationResult,
  type MoveMethod,
  migrationEnd,
} from '../../domain/topologies/migration/migration-progress';
import {
  type NamedMigrationRequest,
  planMoves,
  resolveRequest,
} from '../../domain/topologies/migration/plan-migration';
import { checkMoves } from '../../operations/migration/check-moves';
import type { Application } from '../application';
import { estimateMigration, moveSlots } from '../migration/migration';
import type { Proposal } from './proposal';

export interface Resharded extends Omit<MigrationResult, 'method'> {
  /** Undefined if there was nothing to move. */
  readonly method?: MoveMethod;
  readonly summary: Text;
}

export interface ReshardProposal extends Proposal<Resharded> {
  /** What the move would cost. Finding out takes time, so it is not among the remarks. @throws Failure */
  estimate(): Promise<Text[]>;
}

/** Plans which slots move where. There are no lines if nothing has to move. @throws Failure */
export function proposeReshard(
  app: Application,
  topology: TopologySnapshot,
  request: NamedMigrationRequest,
): ReshardProposal {
  assertPossible(topology, 'moveSlots');
  const plan = planMoves(topology, resolveRequest(topology, request));
  if (plan.kind === 'cannot')
    throw new Failure(text('Slots of {0} cannot be moved: {1}', topology.name, plan.why));
  if (plan.kind === 'nothing') {
    const nothing = { slotsMoved: 0, keysMoved: 0, tookMs: 0, longestCallMs: undefined, remarks: [] };
    return {
      title: text('Move slots in {0}?', topology.name),
      remarks: [plan.why],
      lines: [],
      estimate: async () => [],
      run: async () => ({ outcome: 'done', ...nothing, summary: text('Nothing was moved. {0}', plan.why) }),
    };
  }
  return proposeMoves(app, topology, plan.moves);
}

/**
 * The same for moves that the user has chosen.
 * @param options `shownRanges`: how many ranges of slots a line names
 */
export function proposeMoves(
  app: Application,
  topology: TopologySnapshot,
  moves: readonly Move[],
  { method, shownRanges }: { readonly method?: MoveMethod; readonly shownRanges?: number } = {},
): ReshardProposal {
  const name = (id: string): string => findNodeByName(topology, id).name;
  return {
    title: text('Move slots in {0}?', topology.name),
    remarks: [],
    lines: moves.map(({ from, to, slots }) =>
      text(
        '{0} slots from {1} to {2}: {3}',
        countSlots(slots),
        name(from),
        name(to),
        formatSlots(slots, shownRanges),
      ),
    ),
    async estimate() {
      const { keys, bytes } = await estimateMigration(app, topology.id, moves);
      return [text('{0} keys ({1})', formatCount(keys), formatBytes(bytes))];
    },
    check: (operation) => checkMoves(app.monitor, topology, moves, operation),
    async run(operation) {
      const result = await moveSlots(app, topology, moves, method, operation);
      return { ...result, summary: migrationEnd(result) };
    },
  };
}
