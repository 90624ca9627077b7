import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { machineOf } from '../../model/addresses/addresses';
import { errorMessage, Failure } from '../../model/failure';
import { NEVER } from '../../model/operation-context';
import { text } from '../../model/text';
import { groupBy } from '../../model/util/collections';
import { scaled } from '../../time-limits';
import { dial } from '../connection/podman';
import type { ListedContainer } from '../containers/container-row';
import { type Engine, within } from '../engine';
import { engineTrouble } from '../engine-errors';

/** A request as dockerode passes it to its modem. The path ends in `?` if the options belong in the query. */
export interface Call {
  readonly method: string;
  readonly path: string;
  readonly options?: object;
  readonly abortSignal?: AbortSignal | undefined;
  readonly statusCodes: Record<number, string | boolean>;
}

export const GET = { method: 'GET', statusCodes: { 200: true, 404: 'not found', 500: 'server error' } };

/** How long a machine that did not respond last time may take to show that it is back, ms. */
const RETURNS_WITHIN_MS = 1000;

/** How soon a doubt concerns questions that were asked before, ms. */
const DOUBT_MS = 500;

/** A machine of a Swarm, with its engine. */
export class Machine {
  /** Why it did not respond last time. */
  trouble: Error | undefined;
  /** As it listed them last. */
  containers: readonly ListedContainer[] = [];
  #returning: Promise<void> | undefined;

  constructor(
    readonly engine: Engine,
    /** Its id in the Swarm. */
    readonly id: string,
    /** Its host name, with its address if another machine has that name too. */
    readonly name: string,
    /** Its address in the Swarm. */
    readonly address: string,
    readonly isManager: boolean,
    /** Of Docker. */
    readonly version: string,
  ) {}

  async ask(call: Call, withinMs?: number): Promise<unknown> {
    const { trouble } = this;
    try {
      // Otherwise every request to a machine that is switched off would take until its time limit.
      if (trouble) await within(RETURNS_WITHIN_MS, call.abortSignal, () => this.#return());
      const answer = await (withinMs === undefined
        ? this.#withoutLimit(call)
        : within(withinMs, call.abortSignal, (abortSignal) =>
            this.#unlessSilent(this.#dial({ ...call, abortSignal })),
          ));
      // A doubt that arose meanwhile stays: this answer may be the last that the machine sent.
      if (trouble) this.trouble = undefined;
      return answer;
    } catch (error) {
      const reason = await this.engine.connections.reasonFor(error);
      if (engineTrouble(reason) === undefined) throw reason;
      this.trouble = new Error(`${this.name}: ${errorMessage(reason)}`, { cause: reason });
      throw this.trouble;
    }
  }

  /** A read is given up if the machine falls silent. A change is awaited, because it may still take effect. */
  async #withoutLimit(call: Call): Promise<unknown> {
    const answer = this.#dial(call);
    if (call.method !== 'GET') return answer;
    try {
      return await this.#unlessSilent(answer);
    } catch (error) {
      // Nobody would read a stream that opens after all.
      void Promise.allSettled([answer]).then(([late]) => {
        if (late.status === 'fulfilled' && late.value instanceof Readable) late.value.destroy();
      });
      throw error;
    }
  }

  /** Waits for an answer, except if the machine is doubted meanwhile and does not reply to a ping either. */
  async #unlessSilent(answer: Promise<unknown>): Promise<unknown> {
    const answered = answer.then((value) => ({ value }));
    for (;;) {
      const first = await Promise.race([answered, sleep(DOUBT_MS, undefined, { ref: false })]);
      if (first) return first.value;
      if (this.trouble) await within(RETURNS_WITHIN_MS, undefined, () => this.#return());
    }
  }

  /**
   * Resolves when it responds. All callers share one ping that is never aborted: that would close the connection for
   * pings, and a new one would hide that the others are broken (engine.ts).
   */
  #return(): Promise<void> {
    this.#returning ??= this.engine.ping(NEVER).finally(() => {
      this.#returning = undefined;
    });
    return this.#returning;
  }

  #dial(call: Call): Promise<unknown> {
    // A copy, because docker-modem mutates the options, and the same call may go to several machines.
    const own = { ...call, ...(call.options && { options: { ...call.options } }) };
    return dial(this.engine.docker.modem, own);
  }
}

/**
 * The number of machines in the Swarm that an engine manages; 0 if it manages none.
 * @throws if the engine does not respond
 */
export async function swarmSize(engine: Promise<Engine>): Promise<number> {
  const ask = async (signal: AbortSignal): Promise<SwarmInfo> => readInfo(await engine, signal);
  const info = await within(scaled(SIZE_WITHIN_MS), undefined, ask);
  return info.Swarm?.Nodes ?? 0;
}

/** Includes connecting, which can take seconds over SSH or on a busy machine. */
const SIZE_WITHIN_MS = 20_000;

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
export interface Member {
  readonly ID: string;
  /** Without a host name until the member has reached a manager. */
  readonly Description: { readonly Hostname?: string };
  readonly Status: { readonly State: string; readonly Addr: string };
  readonly ManagerStatus?: { readonly Addr: string };
}

/** What tells machines apart for people. A machine that has joined anew is listed twice with the same. */
export interface Host {
  readonly hostName: string;
  readonly address: string;
}

export const hostOf = ({ ID, Description, Status, ManagerStatus }: Member): Host => ({
  hostName: Description.Hostname ?? ID,
  // Managers list a former leader at 0.0.0.0.
  address: Status.Addr === '0.0.0.0' && ManagerStatus ? ManagerStatus.Addr.replace(/:\d+$/, '') : Status.Addr,
});

/** Cloned machines share a host name. Their names must not depend on which of them respond. */
export const nameAmong = ({ hostName, address }: Host, all: readonly Host[]): string =>
  all.some((other) => other.hostName === hostName && other.address !== address)
    ? `${hostName} (${address})`
    : hostName;

/** Undoes {@link nameAmong}. */
export const hostNameIn = (name: string): string => name.replace(/ \(.*\)$/, '');

/** All members of the Swarm that an engine manages; none if it does not say so in time. */
export function listMembers({ docker }: Engine, signal?: AbortSignal): Promise<Member[]> {
  const ask = (abortSignal: AbortSignal): Promise<Member[]> => docker.listNodes({ abortSignal });
  return within(scaled(LISTS_WITHIN_MS), signal, ask).catch(() => []);
}

const LISTS_WITHIN_MS = 2000;

interface Reply {
  readonly engine: Engine;
  readonly info: SwarmInfo;
}

/**
 * The machines of the first engine's Swarm, as far as engines respond. Several contexts may lead to the same machine.
 * @throws Failure if the first engine belongs to no Swarm, or whatever prevents it from answering
 */
export async function findMachines(
  candidates: readonly [Engine, ...Engine[]],
  signal?: AbortSignal,
): Promise<Machine[]> {
  const asked = candidates.map(async (engine): Promise<Reply> => {
    const ask = async (abortSignal: AbortSignal): Promise<SwarmInfo> => {
      await engine.ping(abortSignal);
      return readInfo(engine, abortSignal);
    };
    return { engine, info: await within(scaled(FOUND_WITHIN_MS), signal, ask) };
  });
  const outcomes = await Promise.allSettled(asked);
  const replies = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  const known =
    replies.find(({ engine }) => engine === candidates[0]) ??
    (await managerOf(candidates[0], replies, signal));
  // The first error is that of the first engine.
  if (!known) throw errors[0];
  const managers = new Set(known.info.Swarm?.RemoteManagers?.map(({ NodeID }) => NodeID));
  if (managers.size === 0)
    throw new Failure(text('{0} does not belong to a Docker Swarm', known.engine.name), {
      next: text('Run "docker swarm init" there and "docker swarm join" on the other machines.'),
      remedies: ['chooseContext'],
    });
  const own = replies.flatMap(({ engine, info: { Name, ServerVersion, Swarm } }) =>
    Swarm?.RemoteManagers?.some(({ NodeID }) => managers.has(NodeID))
      ? { engine, swarm: Swarm, version: ServerVersion, hostName: Name, address: Swarm.NodeAddr }
      : [],
  );
  const manager = own.find(({ swarm }) => swarm.ControlAvailable);
  const members = manager ? await listMembers(manager.engine, signal) : [];
  const others = members.filter(({ ID }) => !own.some(({ swarm }) => swarm.NodeID === ID)).map(hostOf);
  return groupBy(own, ({ swarm }) => swarm.NodeID).map(([one]) => {
    const { engine, swarm, version, address } = one;
    return new Machine(
      engine,
      swarm.NodeID,
      nameAmong(one, [...own, ...others]),
      address,
      swarm.ControlAvailable,
      version,
    );
  });
}

/** How long to wait for engines that may belong to a Swarm, ms. */
const FOUND_WITHIN_MS = 5000;

/** A manager that lists the machine of an engine that does not respond, by the name or address of its context. */
async function managerOf(
  { endpoint: { name, host } }: Engine,
  replies: readonly Reply[],
  signal?: AbortSignal,
): Promise<Reply | undefined> {
  const names: unknown[] = [name, machineOf(host) ?? name];
  for (const reply of replies.filter(({ info }) => info.Swarm?.ControlAvailable)) {
    const members = await listMembers(reply.engine, signal);
    if (
      members.some((one) => names.includes(one.Description.Hostname) || names.includes(hostOf(one).address))
    )
      return reply;
  }
  return undefined;
}
