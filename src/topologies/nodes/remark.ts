import type { Text } from '../../core/model/text';

/** A side effect that the user should know about. */
export interface Remark {
  /** Id of the node that was acted on. */
  readonly node: string;
  readonly what: Text;
  /** It says what became of data that the node may have had alone. */
  readonly isAboutData?: true;
}
