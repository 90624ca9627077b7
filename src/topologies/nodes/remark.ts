import type { Text } from '../../core/model/text';

/** A side effect that the user should know about. */
export interface Remark {
  /** Id of the node that was acted on. */
  readonly node: string;
  readonly what: Text;
  /** Whether the remark says what became of data that only this node may have had. */
  readonly reportsFateOfData?: true;
}
