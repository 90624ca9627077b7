import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { conflict, notFound, Refusal, unsupported } from './http';
import { newId, readRecords, writeRecord } from './records';

export interface Network {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAt: number;
  /** Such as 127.18.0.0/16; undefined for networks without addresses. */
  readonly subnet?: string | undefined;
  /** Whether whoever created it chose its subnet. As in Docker, only then can containers have fixed addresses in it. */
  readonly isSubnetChosen?: boolean;
}

export interface NetworkWish {
  readonly Name: string;
  readonly Driver?: string;
  readonly Labels?: Record<string, string>;
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null };
}

const RECORD = 'network.json';

/** Range of the second octet of the subnets handed out. Lower ones are left to local resolvers and the like. */
const FIRST = 18;
const LAST = 250;

const fixed = (name: string, driver: string, subnet?: string): Network => ({
  id: name.padEnd(64, '0'),
  name,
  driver,
  labels: {},
  createdAt: 0,
  subnet,
});

/** The networks that every engine has. */
const USUAL = [fixed('bridge', 'bridge', '127.17.0.0/16'), fixed('host', 'host'), fixed('none', 'null')];

/**
 * Networks are ranges of 127.0.0.0/8. Linux accepts all of these addresses without configuration, so nothing is set up.
 */
export class Networks {
  readonly #networks: Map<string, Network>;

  constructor(private readonly folder: string) {
    const made = readRecords<Network>(folder, RECORD);
    this.#networks = new Map([...USUAL, ...made].map((network) => [network.id, network]));
  }

  list(): Network[] {
    return [...this.#networks.values()];
  }

  /** @throws Refusal */
  find(nameOrId: string): Network {
    const found =
      this.list().find(({ name }) => name === nameOrId) ??
      this.list().find(({ id }) => nameOrId.length >= 12 && id.startsWith(nameOrId));
    if (!found) throw notFound(`network ${nameOrId} not found`);
    return found;
  }

  /** @throws Refusal */
  create({ Name, Driver = 'bridge', Labels = {}, IPAM }: NetworkWish): Network {
    if (this.list().some(({ name }) => name === Name))
      throw conflict(`network with name ${Name} already exists`);
    if (Driver !== 'bridge') throw unsupported(`make a network with the driver "${Driver}"`);
    const chosen = IPAM?.Config?.[0]?.Subnet;
    const subnet = chosen ?? this.#freeSubnet();
    const range = secondNumber(subnet);
    if (range === undefined) throw unsupported(`use ${subnet}: its networks are such as 127.${FIRST}.0.0/16`);
    if (this.list().some((other) => other.subnet && secondNumber(other.subnet) === range))
      throw new Refusal(403, 'Pool overlaps with other one on this address space');
    const id = newId();
    const network = {
      id,
      name: Name,
      driver: Driver,
      labels: Labels,
      createdAt: Date.now(),
      subnet,
      isSubnetChosen: chosen !== undefined,
    };
    this.#networks.set(id, network);
    mkdirSync(join(this.folder, id));
    writeRecord(join(this.folder, id, RECORD), network);
    return network;
  }

  async remove({ id, name }: Network): Promise<void> {
    if (USUAL.some((usual) => usual.id === id))
      throw new Refusal(403, `${name} is a pre-defined network and cannot be removed`);
    this.#networks.delete(id);
    await rm(join(this.folder, id), { recursive: true });
  }

  #freeSubnet(): string {
    const taken = new Set(this.list().map(({ subnet }) => subnet));
    for (let number = FIRST; number <= LAST; number++) {
      const subnet = `127.${number}.0.0/16`;
      if (!taken.has(subnet)) return subnet;
    }
    throw new Refusal(404, 'could not find an available, non-overlapping IPv4 address pool');
  }
}

const secondNumber = (subnet: string): string | undefined => /^127\.(\d+)\.0\.0\/16$/.exec(subnet)?.[1];

export const gatewayOf = ({ subnet }: Network): string => (subnet ? subnet.replace('0/16', '1') : '');

/** The lowest free address of a network. The first one is the gateway's. */
export function freeAddress({ subnet = '' }: Network, taken: ReadonlySet<string>): string {
  for (let number = 2; number < 65_535; number++) {
    const address = subnet.replace('0.0/16', `${number >> 8}.${number & 255}`);
    if (!taken.has(address)) return address;
  }
  throw new Refusal(500, `no available IPv4 addresses on this network's address pools`);
}
