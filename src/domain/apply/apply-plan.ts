import { Failure } from '../failure';
import type { ProgramImpact } from '../programs/program-impact';
import type { Spec } from '../spec';
import { joinTexts, type Text, text } from '../text';

/** A field that is not as wanted. */
export interface Difference {
  /** Its name in a topology file. */
  readonly field: string;
  /** For display. Lists all values if the nodes disagree; empty if it is not set. */
  readonly from: string;
  readonly to: string;
  /** False if only a new topology can have the wanted value. */
  readonly inPlace: boolean;
}

export const describeDifference = ({ field, from, to }: Difference): Text =>
  text('{0}: {1} → {2}', field, from || text('not set'), to || text('not set'));

/** Only a new topology can be as wanted. Nothing was changed. */
export class CannotChangeInPlace extends Failure {
  constructor(
    /** Has the name and ports of the existing topology. */
    readonly wanted: Spec,
    readonly differences: readonly Difference[],
  ) {
    const list = joinTexts(differences.map(describeDifference), '; ') ?? '';
    super(text('{0} cannot be changed in place ({1})', wanted.name, list), {
      next: text('Nothing was changed. Create a new topology with a copy of the data instead.'),
    });
  }
}

/** What was changed, after it was read back from the servers. */
export interface Applied {
  /** False if everything was as wanted already. */
  readonly changed: boolean;
  readonly differences: readonly Difference[];
  /** One sentence. */
  readonly summary: Text;
  readonly remarks: readonly Text[];
  /** What connected programs went through. */
  readonly programs: readonly ProgramImpact[];
  /** The name of the backup that was taken before a version change. */
  readonly backup?: string | undefined;
}
