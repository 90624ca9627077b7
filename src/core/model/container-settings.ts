/** User settings that apply to every container created. */
export interface ContainerSettings {
  /** Memory limit in MB (2^20 bytes); 0 for none. */
  readonly memoryMb: number;
  /** Limit on processes and threads; 0 for none. */
  readonly pidsLimit: number;
  /** The address on the engine's host where ports are published. */
  readonly publishOn: string;
  /** Whether Docker encrypts the traffic between containers on different machines of a Swarm. */
  readonly encryptNetwork?: boolean | undefined;
}
