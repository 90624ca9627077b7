import Dockerode from 'dockerode';
import type { Failure } from '../../model/failure';
import type { SwarmMachineInfo } from '../../model/machines';
import type { UnreachableMachine } from '../../model/snapshot';
import type { Text } from '../../model/text';
import type { EngineEndpoint } from '../endpoint';
import { Engine } from '../engine';
import { toEngineFailure } from '../engine-errors';
import {
  findSwarmMachines,
  hostNameOfMachineName,
  listSwarmMembers,
  MODEM_GET_REQUEST,
  machineIdentityOf,
  type SwarmMember,
  uniqueMachineName,
} from './swarm-machines';
import { SwarmRouter } from './swarm-router';

/** How often to ask whether machines are back that were down when we connected, ms. */
const ABSENT_MACHINE_POLL_INTERVAL_MS = 10_000;

const isUp = ({ Status }: SwarmMember): boolean => Status.State === 'ready';

/**
 * The engines of a Docker Swarm's machines as one engine: lists are joined, and everything else goes to the machine that
 * it concerns. The first ping finds out which engines belong to the Swarm.
 *
 * Nodes are plain containers on an attachable overlay network, not services: those have no fixed addresses, and the
 * Swarm would restart what a failure drill has killed.
 */
export class SwarmEngine extends Engine {
  readonly #candidates: readonly [Engine, ...Engine[]];
  readonly #router: SwarmRouter;
  #members: readonly SwarmMember[] = [];
  #timer: NodeJS.Timeout | undefined;

  /** @param candidates engines that may belong to the Swarm; the first one certainly does */
  constructor(endpoint: EngineEndpoint, candidates: readonly [Engine, ...Engine[]]) {
    const router = new SwarmRouter();
    const [{ portHost, connections }] = candidates;
    // The published type lacks this option.
    const options: Dockerode.DockerOptions & { readonly modem: SwarmRouter } = { modem: router };
    super(endpoint, new Dockerode(options), portHost, false, connections);
    this.#candidates = candidates;
    this.#router = router;
  }

  override get memberEngines(): readonly Engine[] {
    return this.#router.machines.map(({ engine }) => engine);
  }

  override get publishedPortHosts(): readonly string[] {
    return [this.portHost, ...this.#router.machines.map(({ address }) => address)];
  }

  override get respondingMachineNames(): readonly string[] {
    const names = this.#router.machines.filter(({ lastError }) => !lastError).map(({ name }) => name);
    return names.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }

  override get machineFacts(): readonly SwarmMachineInfo[] {
    return this.#router.machines;
  }

  override get unreachableMachines(): readonly UnreachableMachine[] {
    const unresponsiveMachines = this.#router.machines.filter(({ lastError }) => lastError);
    return [
      ...unresponsiveMachines.map(({ name, address }) => ({ name, address, state: 'silent' as const })),
      ...this.#membersWithoutEngine.map((member) => ({
        name: uniqueMachineName(machineIdentityOf(member), this.#members.map(machineIdentityOf)),
        address: machineIdentityOf(member).address,
        state: isUp(member) ? ('unreachable' as const) : ('down' as const),
      })),
    ];
  }

  /** The members without an engine among ours. A machine that joined anew is still listed under its former id, too. */
  get #membersWithoutEngine(): SwarmMember[] {
    return this.#members.filter((member) => {
      const { hostName, address } = machineIdentityOf(member);
      return !this.#router.machines.some(
        (machine) =>
          machine.id === member.ID ||
          (machine.address === address && hostNameOfMachineName(machine.name) === hostName),
      );
    });
  }

  override async ping(signal: AbortSignal): Promise<void> {
    if (this.#router.machines.length === 0) {
      await this.#findMachines(signal);
      await this.#listMembers(signal);
      // This fails only if machines do not respond, which `absentMachines` already reports.
      this.#timer = setInterval(
        () => void this.#pollAbsentMachines().catch(() => {}),
        ABSENT_MACHINE_POLL_INTERVAL_MS,
      ).unref();
    }
    await this.#router.sendToAll({ ...MODEM_GET_REQUEST, path: '/version', abortSignal: signal });
  }

  override markMachineUnresponsive(name: string): void {
    const machine = this.#router.machines.find((one) => one.name === name);
    if (machine) machine.lastError ??= new Error(`nothing on ${name} responds`);
  }

  async #findMachines(signal?: AbortSignal): Promise<void> {
    const { machines } = this.#router;
    const currentMachines = await findSwarmMachines(this.#candidates, signal);
    const addedMachines = currentMachines.filter(
      ({ id }) => !machines.some((knownMachine) => knownMachine.id === id),
    );
    // An engine that has joined anew has another id, and must not be asked twice.
    const keptMachines = machines.filter(
      (knownMachine) => !addedMachines.some(({ engine }) => engine === knownMachine.engine),
    );
    this.#router.machines = [...keptMachines, ...addedMachines];
  }

  async #listMembers(signal?: AbortSignal): Promise<void> {
    for (const { engine, isManager, lastError } of this.#router.machines) {
      const members = isManager && !lastError ? await listSwarmMembers(engine, signal) : [];
      if (members.length === 0) continue;
      this.#members = members;
      return;
    }
  }

  /**
   * Finds machines that were down when we connected. Only when one of them comes back are the contexts tried again: that
   * may disturb the user, for example because ssh asks for a touch of a security key.
   */
  async #pollAbsentMachines(): Promise<void> {
    const absentBefore = this.#membersWithoutEngine;
    if (absentBefore.length === 0) return;
    await this.#listMembers();
    const wasUp = new Map(absentBefore.map((one) => [one.ID, isUp(one)]));
    const changedMembers = this.#membersWithoutEngine.filter((one) => isUp(one) !== wasUp.get(one.ID));
    if (changedMembers.some(isUp)) await this.#findMachines();
    if (changedMembers.length > 0) this.machinesChanged.emit();
  }

  override toLocalTime(at: number): number {
    return this.#candidates[0].toLocalTime(at);
  }

  /** Each machine's error already says why its connection broke. */
  override async toFailure(what: Text, error: unknown): Promise<Failure> {
    return toEngineFailure(this, what, error);
  }

  override dispose(): void {
    clearInterval(this.#timer);
    for (const engine of this.#candidates) engine.dispose();
  }
}
