import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { remoteHostOf } from '../../model/addresses/addresses';
import { errorMessage, Failure } from '../../model/failure';
import { NEVER_ABORTED } from '../../model/operation-context';
import { text } from '../../model/text';
import { groupBy } from '../../model/util/collections';
import { scaleTimeout } from '../../time-limits';
import { dialModem } from '../connection/podman';
import type { ContainerListEntry } from '../containers/container-row';
import { type Engine, runWithTimeout } from '../engine';
import { engineConnectionProblemOf } from '../engine-errors';

/** A request as dockerode passes it to its modem. The path ends in `?` if the options belong in the query. */
export interface ModemRequest {
  readonly method: string;
  readonly path: string;
  readonly options?: object;
  readonly abortSignal?: AbortSignal | undefined;
  readonly statusCodes: Record<number, string | boolean>;
}

export const MODEM_GET_REQUEST = {
  method: 'GET',
  statusCodes: { 200: true, 404: 'not found', 500: 'server error' },
};

/** How long a machine that did not respond last time may take to show that it is back, ms. */
const RECOVERY_PING_TIMEOUT_MS = 1000;

/** How often a pending request checks whether its machine has been marked as unresponsive, ms. */
const UNRESPONSIVE_CHECK_INTERVAL_MS = 500;

/** A machine of a Swarm, with its engine. */
export class SwarmMachine {
  /** Why the machine did not respond last time; undefined while it responds. */
  lastError: Error | undefined;
  /** The containers that the machine listed last. */
  containers: readonly ContainerListEntry[] = [];
  #pendingPing: Promise<void> | undefined;

  constructor(
    readonly engine: Engine,
    /** Its id in the Swarm. */
    readonly id: string,
    /** Its host name, with its address if another machine has that name too. */
    readonly name: string,
    /** Its address in the Swarm. */
    readonly address: string,
    readonly isManager: boolean,
    /** The Docker version. */
    readonly version: string,
  ) {}

  async send(request: ModemRequest, timeoutMs?: number): Promise<unknown> {
    const { lastError } = this;
    try {
      // Otherwise every request to a machine that is switched off would take until its time limit.
      if (lastError)
        await runWithTimeout(RECOVERY_PING_TIMEOUT_MS, request.abortSignal, () => this.#sharedPing());
      const response = await (timeoutMs === undefined
        ? this.#sendWithoutTimeout(request)
        : runWithTimeout(timeoutMs, request.abortSignal, (abortSignal) =>
            this.#waitUnlessUnresponsive(this.#dial({ ...request, abortSignal })),
          ));
      // An error that was set during the request stays: this response may be the last that the machine sent.
      if (lastError) this.lastError = undefined;
      return response;
    } catch (error) {
      const reason = await this.engine.connections.findDisconnectReason(error);
      if (engineConnectionProblemOf(reason) === undefined) throw reason;
      this.lastError = new Error(`${this.name}: ${errorMessage(reason)}`, { cause: reason });
      throw this.lastError;
    }
  }

  /** A read is given up if the machine falls silent. A change is awaited, because it may still take effect. */
  async #sendWithoutTimeout(request: ModemRequest): Promise<unknown> {
    const response = this.#dial(request);
    if (request.method !== 'GET') return response;
    try {
      return await this.#waitUnlessUnresponsive(response);
    } catch (error) {
      // Nobody would read a stream that opens after all.
      void Promise.allSettled([response]).then(([lateResponse]) => {
        if (lateResponse.status === 'fulfilled' && lateResponse.value instanceof Readable)
          lateResponse.value.destroy();
      });
      throw error;
    }
  }

  /**
   * Waits for a response, unless the machine is marked as unresponsive meanwhile and does not reply to a ping either.
   */
  async #waitUnlessUnresponsive(response: Promise<unknown>): Promise<unknown> {
    const wrappedResponse = response.then((value) => ({ value }));
    for (;;) {
      const result = await Promise.race([
        wrappedResponse,
        sleep(UNRESPONSIVE_CHECK_INTERVAL_MS, undefined, { ref: false }),
      ]);
      if (result) return result.value;
      if (this.lastError) await runWithTimeout(RECOVERY_PING_TIMEOUT_MS, undefined, () => this.#sharedPing());
    }
  }

  /**
   * Resolves when it responds. All callers share one ping that is never aborted: that would close the connection for
   * pings, and a new one would hide that the others are broken (engine.ts).
   */
  #sharedPing(): Promise<void> {
    this.#pendingPing ??= this.engine.ping(NEVER_ABORTED).finally(() => {
      this.#pendingPing = undefined;
    });
    return this.#pendingPing;
  }

  #dial(request: ModemRequest): Promise<unknown> {
    // A copy, because docker-modem mutates the options, and the same call may go to several machines.
    const requestCopy = { ...request, ...(request.options && { options: { ...request.options } }) };
    return dialModem(this.engine.docker.modem, requestCopy);
  }
}

/**
 * The number of machines in the Swarm that an engine manages; 0 if it manages none.
 * @throws if the engine does not respond
 */
export async function readSwarmSize(engine: Promise<Engine>): Promise<number> {
  const fetchInfo = async (signal: AbortSignal): Promise<SwarmInfo> => readInfo(await engine, signal);
  const info = await runWithTimeout(scaleTimeout(SWARM_SIZE_TIMEOUT_MS), undefined, fetchInfo);
  return info.Swarm?.Nodes ?? 0;
}

/** Includes connecting, which can take seconds over SSH or on a busy machine. */
const SWARM_SIZE_TIMEOUT_MS = 20_000;

/** The published type declares no options, but the implementation accepts them. */
const readInfo = ({ docker }: Engine, abortSignal: AbortSignal): Promise<SwarmInfo> =>
  (docker.info as (options: { abortSignal: AbortSignal }) => Promise<SwarmInfo>).call(docker, {
    abortSignal,
  });

/** The part of an engine's description (GET /info) that concerns its Swarm. */
interface SwarmInfo {
  readonly Name: string;
  readonly ServerVersion: string;
  /** Not every engine says anything about it. */
  readonly Swarm?: {
    readonly NodeID: string;
    readonly NodeAddr: string;
    readonly ControlAvailable: boolean;
    /** Known to managers only. */
    readonly Nodes?: number;
    /** Empty if the engine belongs to no Swarm. */
    readonly RemoteManagers: readonly { readonly NodeID: string }[] | null;
  };
}

/** A member of a Swarm as its managers list it (GET /nodes). */
export interface SwarmMember {
  readonly ID: string;
  /** Without a host name until the member has reached a manager. */
  readonly Description: { readonly Hostname?: string };
  readonly Status: { readonly State: string; readonly Addr: string };
  readonly ManagerStatus?: { readonly Addr: string };
}

/**
 * The host name and address by which people tell machines apart. A machine that has rejoined is listed twice with the
 * same values.
 */
export interface MachineIdentity {
  readonly hostName: string;
  readonly address: string;
}

export const machineIdentityOf = ({
  ID,
  Description,
  Status,
  ManagerStatus,
}: SwarmMember): MachineIdentity => ({
  hostName: Description.Hostname ?? ID,
  // Managers list a former leader at 0.0.0.0.
  address: Status.Addr === '0.0.0.0' && ManagerStatus ? ManagerStatus.Addr.replace(/:\d+$/, '') : Status.Addr,
});

/** Cloned machines share a host name. Their names must not depend on which of them respond. */
export const uniqueMachineName = (
  { hostName, address }: MachineIdentity,
  identities: readonly MachineIdentity[],
): string =>
  identities.some((other) => other.hostName === hostName && other.address !== address)
    ? `${hostName} (${address})`
    : hostName;

/** Undoes {@link uniqueMachineName}. */
export const hostNameOfMachineName = (name: string): string => name.replace(/ \(.*\)$/, '');

/** All members of the Swarm that an engine manages; none if it does not say so in time. */
export function listSwarmMembers({ docker }: Engine, signal?: AbortSignal): Promise<SwarmMember[]> {
  const listNodes = (abortSignal: AbortSignal): Promise<SwarmMember[]> => docker.listNodes({ abortSignal });
  return runWithTimeout(scaleTimeout(LIST_MEMBERS_TIMEOUT_MS), signal, listNodes).catch(() => []);
}

const LIST_MEMBERS_TIMEOUT_MS = 2000;

interface EngineInfoReply {
  readonly engine: Engine;
  readonly info: SwarmInfo;
}

/**
 * The machines of the first engine's Swarm, as far as engines respond. Several contexts may lead to the same machine.
 * @throws Failure if the first engine belongs to no Swarm, or whatever prevents it from answering
 */
export async function findSwarmMachines(
  candidates: readonly [Engine, ...Engine[]],
  signal?: AbortSignal,
): Promise<SwarmMachine[]> {
  const pendingReplies = candidates.map(async (engine): Promise<EngineInfoReply> => {
    const pingAndReadInfo = async (abortSignal: AbortSignal): Promise<SwarmInfo> => {
      await engine.ping(abortSignal);
      return readInfo(engine, abortSignal);
    };
    return {
      engine,
      info: await runWithTimeout(scaleTimeout(FIND_MACHINES_TIMEOUT_MS), signal, pingAndReadInfo),
    };
  });
  const outcomes = await Promise.allSettled(pendingReplies);
  const replies = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  const referenceReply =
    replies.find(({ engine }) => engine === candidates[0]) ??
    (await findManagerThatListsEngine(candidates[0], replies, signal));
  // The first error is that of the first engine.
  if (!referenceReply) throw errors[0];
  const managerIds = new Set(referenceReply.info.Swarm?.RemoteManagers?.map(({ NodeID }) => NodeID));
  if (managerIds.size === 0)
    throw new Failure(text('{0} does not belong to a Docker Swarm', referenceReply.engine.name), {
      next: text('Run "docker swarm init" there and "docker swarm join" on the other machines.'),
      remedies: ['chooseContext'],
    });
  const reachableMachines = replies.flatMap(({ engine, info: { Name, ServerVersion, Swarm } }) =>
    Swarm?.RemoteManagers?.some(({ NodeID }) => managerIds.has(NodeID))
      ? { engine, swarm: Swarm, version: ServerVersion, hostName: Name, address: Swarm.NodeAddr }
      : [],
  );
  const manager = reachableMachines.find(({ swarm }) => swarm.ControlAvailable);
  const members = manager ? await listSwarmMembers(manager.engine, signal) : [];
  const unreachableMachines = members
    .filter(({ ID }) => !reachableMachines.some(({ swarm }) => swarm.NodeID === ID))
    .map(machineIdentityOf);
  return groupBy(reachableMachines, ({ swarm }) => swarm.NodeID).map(([machine]) => {
    const { engine, swarm, version, address } = machine;
    return new SwarmMachine(
      engine,
      swarm.NodeID,
      uniqueMachineName(machine, [...reachableMachines, ...unreachableMachines]),
      address,
      swarm.ControlAvailable,
      version,
    );
  });
}

/** How long to wait for engines that may belong to a Swarm, ms. */
const FIND_MACHINES_TIMEOUT_MS = 5000;

/** A manager that lists the machine of an engine that does not respond, by the name or address of its context. */
async function findManagerThatListsEngine(
  { endpoint: { name, host } }: Engine,
  replies: readonly EngineInfoReply[],
  signal?: AbortSignal,
): Promise<EngineInfoReply | undefined> {
  const names: unknown[] = [name, remoteHostOf(host) ?? name];
  for (const reply of replies.filter(({ info }) => info.Swarm?.ControlAvailable)) {
    const members = await listSwarmMembers(reply.engine, signal);
    if (
      members.some(
        (one) => names.includes(one.Description.Hostname) || names.includes(machineIdentityOf(one).address),
      )
    )
      return reply;
  }
  return undefined;
}
