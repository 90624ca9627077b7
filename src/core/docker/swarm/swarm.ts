import Dockerode from 'dockerode';
import type { Failure } from '../../model/failure';
import type { MachineFacts } from '../../model/machines';
import type { AbsentMachine } from '../../model/snapshot';
import type { Text } from '../../model/text';
import type { Endpoint } from '../connection/endpoint';
import { Engine } from '../engine';
import { engineFailure } from '../engine-errors';
import { findMachines, GET, hostNameIn, hostOf, listMembers, type Member, nameAmong } from './swarm-machines';
import { Router } from './swarm-router';

/** How often to ask whether machines are back that were down when we connected, ms. */
const LOOK_AGAIN_MS = 10_000;

const isUp = ({ Status }: Member): boolean => Status.State === 'ready';

/**
 * The engines of a Docker Swarm's machines as one engine: lists are joined, and everything else goes to the machine that
 * it concerns. The first ping finds out which engines belong to the Swarm.
 *
 * Nodes are plain containers on an attachable overlay network, not services: those have no fixed addresses, and the
 * Swarm would restart what a failure drill has killed.
 */
export class SwarmEngine extends Engine {
  readonly #candidates: readonly [Engine, ...Engine[]];
  readonly #router: Router;
  #members: readonly Member[] = [];
  #timer: NodeJS.Timeout | undefined;

  /** @param candidates engines that may belong to the Swarm; the first one certainly does */
  constructor(endpoint: Endpoint, candidates: readonly [Engine, ...Engine[]]) {
    const router = new Router();
    const [{ portHost, connections }] = candidates;
    // The published type lacks this option.
    const options: Dockerode.DockerOptions & { readonly modem: Router } = { modem: router };
    super(endpoint, new Dockerode(options), portHost, false, connections);
    this.#candidates = candidates;
    this.#router = router;
  }

  override get members(): readonly Engine[] {
    return this.#router.machines.map(({ engine }) => engine);
  }

  override get portHosts(): readonly string[] {
    return [this.portHost, ...this.#router.machines.map(({ address }) => address)];
  }

  override get machines(): readonly string[] {
    const names = this.#router.machines.filter(({ trouble }) => !trouble).map(({ name }) => name);
    return names.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }

  override get machineFacts(): readonly MachineFacts[] {
    return this.#router.machines;
  }

  override get absentMachines(): readonly AbsentMachine[] {
    const silent = this.#router.machines.filter(({ trouble }) => trouble);
    return [
      ...silent.map(({ name, address }) => ({ name, address, state: 'silent' as const })),
      ...this.#unknown.map((one) => ({
        name: nameAmong(hostOf(one), this.#members.map(hostOf)),
        address: hostOf(one).address,
        state: isUp(one) ? ('unreachable' as const) : ('down' as const),
      })),
    ];
  }

  /** The members without an engine among ours. A machine that joined anew is still listed under its former id, too. */
  get #unknown(): Member[] {
    return this.#members.filter((member) => {
      const { hostName, address } = hostOf(member);
      return !this.#router.machines.some(
        (one) => one.id === member.ID || (one.address === address && hostNameIn(one.name) === hostName),
      );
    });
  }

  override async ping(signal: AbortSignal): Promise<void> {
    if (this.#router.machines.length === 0) {
      await this.#findMachines(signal);
      await this.#listMembers(signal);
      // This fails only if machines do not respond, which `absentMachines` already reports.
      this.#timer = setInterval(() => void this.#lookAgain().catch(() => {}), LOOK_AGAIN_MS).unref();
    }
    await this.#router.askAll({ ...GET, path: '/version', abortSignal: signal });
  }

  override doubt(name: string): void {
    const machine = this.#router.machines.find((one) => one.name === name);
    if (machine) machine.trouble ??= new Error(`nothing on ${name} responds`);
  }

  async #findMachines(signal?: AbortSignal): Promise<void> {
    const { machines } = this.#router;
    const found = await findMachines(this.#candidates, signal);
    const added = found.filter(({ id }) => !machines.some((known) => known.id === id));
    // An engine that has joined anew has another id, and must not be asked twice.
    const kept = machines.filter((known) => !added.some(({ engine }) => engine === known.engine));
    this.#router.machines = [...kept, ...added];
  }

  async #listMembers(signal?: AbortSignal): Promise<void> {
    for (const { engine, isManager, trouble } of this.#router.machines) {
      const members = isManager && !trouble ? await listMembers(engine, signal) : [];
      if (members.length === 0) continue;
      this.#members = members;
      return;
    }
  }

  /**
   * Finds machines that were down when we connected. Only when one of them comes back are the contexts tried again: that
   * may disturb the user, for example because ssh asks for a touch of a security key.
   */
  async #lookAgain(): Promise<void> {
    const before = this.#unknown;
    if (before.length === 0) return;
    await this.#listMembers();
    const wasUp = new Map(before.map((one) => [one.ID, isUp(one)]));
    const changed = this.#unknown.filter((one) => isUp(one) !== wasUp.get(one.ID));
    if (changed.some(isUp)) await this.#findMachines();
    if (changed.length > 0) this.machinesChanged.emit();
  }

  override onOurClock(at: number): number {
    return this.#candidates[0].onOurClock(at);
  }

  /** Each machine has said by now why its connection broke. */
  override async failure(what: Text, error: unknown): Promise<Failure> {
    return engineFailure(this, what, error);
  }

  override dispose(): void {
    clearInterval(this.#timer);
    for (const engine of this.#candidates) engine.dispose();
  }
}
