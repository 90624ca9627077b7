export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface TarFolder extends FileOwner {
  /** Relative, with forward slashes. */
  readonly path: string;
  /** Such as 0o600. */
  readonly mode: number;
}

export interface TarFile extends TarFolder {
  readonly content: string | Buffer;
}
