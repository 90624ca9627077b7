import type { MasterEndpoint } from '../../programs/endpoint-forwarder';
import type { ProgramEvidence } from '../../programs/evidence';
import { forwardedEvidence, releasePrograms } from '../../programs/forwarded/forwarded-evidence';
import { forwardedPositions, type ProgramPosition } from '../../programs/forwarded/program-positions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import type { KeyPlace, KeyState } from '../../programs/locks/watched-lock';
import type { OldConnections } from '../../programs/old-connections';
import type { DrillObserver, WatchedFault } from './drill-programs';

type KeyReader = (place: KeyPlace) => Promise<KeyState | undefined>;

/** The programs whose connections pass through us during a drill. */
export class ForwardedPrograms implements DrillObserver {
  readonly calmMs = 0;
  readonly #traffic: TrafficLog;
  readonly #via: 'endpoint' | 'forwarder';
  readonly #plan: WatchedFault;
  readonly #readKey: KeyReader;

  constructor(traffic: TrafficLog, via: 'endpoint' | 'forwarder', plan: WatchedFault, readKey: KeyReader) {
    this.#traffic = traffic;
    this.#via = via;
    this.#plan = plan;
    this.#readKey = readKey;
  }

  get hasTakenOver(): boolean {
    return this.#traffic.recoveredAt <= Date.now();
  }

  /** Forwarders have seen their programs since they were opened. */
  async start(): Promise<void> {}

  /** A test may begin its drill right after it has connected. */
  hasIdlePrograms(): boolean {
    const traffic = this.#traffic;
    const now = Date.now();
    return (
      traffic.hasLateWork(now) ||
      traffic.programs.some((one) => one.connections.size > 0 && !traffic.isSteady(now, [one]))
    );
  }

  needsWatching(): boolean {
    const traffic = this.#traffic;
    const now = Date.now();
    return traffic.programs.some((one) => traffic.isSteady(now, [one]) && one.trackers.needsWatching(now));
  }

  async beforeFault(): Promise<void> {
    this.#traffic.beginFault(this.#plan.victim.name, Date.now(), this.#plan.fault);
  }

  beforeUndoing(wereHeld: boolean): void {
    releasePrograms(this.#traffic, Date.now(), wereHeld);
  }

  async beforeJudging(): Promise<void> {
    const overdue = this.#traffic.locks.watched.filter((lock) => lock.isOverdue(Date.now()));
    await Promise.all(
      overdue.map(async (lock) => {
        lock.observed = await this.#readKey(lock.place);
      }),
    );
  }

  evidence(): ProgramEvidence[] {
    return forwardedEvidence(this.#traffic, this.#via, Date.now());
  }

  positions(): ProgramPosition[] {
    return forwardedPositions(this.#traffic.programs, Date.now());
  }

  stop(): void {}
}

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
