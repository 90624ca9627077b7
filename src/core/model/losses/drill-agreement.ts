import type { DrillReport } from '../observed/drill-report';
import type { DataLoss } from './data-loss';

/**
 * Whether a loss during a drill is none, because the drill's clients have found all their acknowledged writes. A master that
 * wakes up still runs the commands of clients that have given up on it, and servers cannot tell those from acknowledged ones.
 */
export function isLossDisprovedByDrill(loss: DataLoss, { felt, programs = [] }: DrillReport): boolean {
  const hasLostNothing =
    felt.every(({ lost }) => lost === 0) &&
    programs.every(({ lostWrites, possiblyLostWrites }) => !lostWrites && !possiblyLostWrites);
  if (!hasLostNothing || loss.kind === 'restartedEmpty') return false;
  const unacknowledged = [
    ...felt.flatMap(({ writes }) => [1, ...writes.failed]),
    ...programs.map(({ abandonedWrites = 0, connections }) => abandonedWrites + connections),
  ];
  // Any more were written by a client that the drill did not see.
  return loss.writes.least <= unacknowledged.reduce((sum, count) => sum + count, 0);
}
