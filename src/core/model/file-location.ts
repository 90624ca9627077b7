/** A position in a file as people name it. Lines and columns count from 1. */
export interface FilePosition {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly endColumn: number;
}
