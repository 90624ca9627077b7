/** The state of a server's process, whatever runs it. */
export interface ProcessFacts {
  /** In the engine's words, such as `always`; `no` if it is not started again. */
  readonly restartPolicy: string;
  readonly restartCount: number;
  /** Undefined while it runs. */
  readonly exitCode?: number | undefined;
  readonly oomKilled: boolean;
  /** Bytes; 0: no limit. */
  readonly memoryLimit: number;
}
