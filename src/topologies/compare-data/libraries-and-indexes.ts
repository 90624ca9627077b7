export interface FunctionLibrary {
  readonly name: string;
  /** With one character for each byte. */
  readonly code: string;
  readonly functions: readonly string[];
}

export interface NonKeyData {
  readonly id: string;
  readonly name: string;
  readonly libraries: readonly FunctionLibrary[];
  readonly indexes: readonly string[];
  /**
   * How another master gets its indexes, if at all. We cannot copy them, because no public command returns a whole
   * definition with its aliases and synonyms.
   */
  readonly indexPropagation?: 'atomicMigration' | 'coordinator' | undefined;
}
