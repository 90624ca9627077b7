/** A node as commands refer to it. */
export interface NodeRef {
  readonly id: string;
  readonly name: string;
  /** Address on the topology's network. That of a new master may be a hostname. */
  readonly ip: string;
  readonly port: number;
}
