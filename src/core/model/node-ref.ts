/** A node as commands refer to it. */
export interface NodeRef {
  readonly id: string;
  readonly name: string;
  /** The address on the topology's network. For a new master, it may be a hostname. */
  readonly ip: string;
  readonly port: number;
}
