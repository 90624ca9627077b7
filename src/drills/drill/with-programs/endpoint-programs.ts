import type { MasterEndpoint } from '../../programs/endpoint-forwarder';
import type { OldConnections } from '../../programs/old-connections';
import type { WatchedFault } from './drill-programs';
import { ForwardedPrograms } from './forwarded-programs';

/** An endpoint whose programs a drill is to judge. */
export interface DrilledEndpoint {
  readonly endpoint: MasterEndpoint;
  /** For this drill only. */
  readonly oldConnections?: OldConnections;
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exited?: AbortSignal;
}

/** The programs that use an endpoint during a drill, which decides what happens to their old connections. */
export class EndpointPrograms extends ForwardedPrograms {
  readonly #endpoint: MasterEndpoint;
  readonly #oldConnections: { readonly usual: OldConnections; readonly drilled: OldConnections };
  readonly #victim: string;

  constructor({ endpoint, oldConnections = endpoint.oldConnections }: DrilledEndpoint, plan: WatchedFault) {
    super(endpoint.traffic, 'endpoint', plan, (place) => endpoint.readKey(place));
    this.#endpoint = endpoint;
    this.#oldConnections = { usual: endpoint.oldConnections, drilled: oldConnections };
    this.#victim = plan.victim.name;
  }

  override beforeFault(): Promise<void> {
    this.#endpoint.oldConnections = this.#oldConnections.drilled;
    this.#endpoint.victim = this.#victim;
    return super.beforeFault();
  }

  override stop(): void {
    this.#endpoint.oldConnections = this.#oldConnections.usual;
    this.#endpoint.victim = undefined;
  }
}
