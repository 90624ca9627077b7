import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { conflictError, HttpError, notFoundError, unsupportedError } from './http-error';
import { newDockerId, readRecordFiles, writeRecordFile } from './records';

export interface NetworkRecord {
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

export interface NetworkCreateOptions {
  readonly Name: string;
  readonly Driver?: string;
  readonly Labels?: Record<string, string>;
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null };
}

const RECORD_FILE = 'network.json';

/** Range of the second octet of the subnets handed out. Lower ones are left to local resolvers and the like. */
const MIN_SECOND_OCTET = 18;
const MAX_SECOND_OCTET = 250;

const predefinedNetwork = (name: string, driver: string, subnet?: string): NetworkRecord => ({
  id: name.padEnd(64, '0'),
  name,
  driver,
  labels: {},
  createdAt: 0,
  subnet,
});

/** The networks that every engine has. */
const PREDEFINED_NETWORKS = [
  predefinedNetwork('bridge', 'bridge', '127.17.0.0/16'),
  predefinedNetwork('host', 'host'),
  predefinedNetwork('none', 'null'),
];

/**
 * Networks are ranges of 127.0.0.0/8. Linux accepts all of these addresses without configuration, so nothing is set up.
 */
export class NetworkManager {
  readonly #networks: Map<string, NetworkRecord>;

  constructor(private readonly folder: string) {
    const createdNetworks = readRecordFiles<NetworkRecord>(folder, RECORD_FILE);
    this.#networks = new Map(
      [...PREDEFINED_NETWORKS, ...createdNetworks].map((network) => [network.id, network]),
    );
  }

  list(): NetworkRecord[] {
    return [...this.#networks.values()];
  }

  /** @throws HttpError */
  find(nameOrId: string): NetworkRecord {
    const network =
      this.list().find(({ name }) => name === nameOrId) ??
      this.list().find(({ id }) => nameOrId.length >= 12 && id.startsWith(nameOrId));
    if (!network) throw notFoundError(`network ${nameOrId} not found`);
    return network;
  }

  /** @throws HttpError */
  create({ Name, Driver = 'bridge', Labels = {}, IPAM }: NetworkCreateOptions): NetworkRecord {
    if (this.list().some(({ name }) => name === Name))
      throw conflictError(`network with name ${Name} already exists`);
    if (Driver !== 'bridge') throw unsupportedError(`make a network with the driver "${Driver}"`);
    const requestedSubnet = IPAM?.Config?.[0]?.Subnet;
    const subnet = requestedSubnet ?? this.#findFreeSubnet();
    const secondOctet = secondOctetOf(subnet);
    if (secondOctet === undefined)
      throw unsupportedError(`use ${subnet}: its networks are such as 127.${MIN_SECOND_OCTET}.0.0/16`);
    if (this.list().some((other) => other.subnet && secondOctetOf(other.subnet) === secondOctet))
      throw new HttpError(403, 'Pool overlaps with other one on this address space');
    const id = newDockerId();
    const network = {
      id,
      name: Name,
      driver: Driver,
      labels: Labels,
      createdAt: Date.now(),
      subnet,
      isSubnetChosen: requestedSubnet !== undefined,
    };
    this.#networks.set(id, network);
    mkdirSync(join(this.folder, id));
    writeRecordFile(join(this.folder, id, RECORD_FILE), network);
    return network;
  }

  async remove({ id, name }: NetworkRecord): Promise<void> {
    if (PREDEFINED_NETWORKS.some((predefined) => predefined.id === id))
      throw new HttpError(403, `${name} is a pre-defined network and cannot be removed`);
    this.#networks.delete(id);
    await rm(join(this.folder, id), { recursive: true });
  }

  #findFreeSubnet(): string {
    const usedSubnets = new Set(this.list().map(({ subnet }) => subnet));
    for (let octet = MIN_SECOND_OCTET; octet <= MAX_SECOND_OCTET; octet++) {
      const subnet = `127.${octet}.0.0/16`;
      if (!usedSubnets.has(subnet)) return subnet;
    }
    throw new HttpError(404, 'could not find an available, non-overlapping IPv4 address pool');
  }
}

const secondOctetOf = (subnet: string): string | undefined => /^127\.(\d+)\.0\.0\/16$/.exec(subnet)?.[1];

export const gatewayOf = ({ subnet }: NetworkRecord): string => (subnet ? subnet.replace('0/16', '1') : '');

/** The lowest free address of a network. The first one is the gateway's. */
export function findFreeAddress({ subnet = '' }: NetworkRecord, usedAddresses: ReadonlySet<string>): string {
  for (let hostNumber = 2; hostNumber < 65_535; hostNumber++) {
    const address = subnet.replace('0.0/16', `${hostNumber >> 8}.${hostNumber & 255}`);
    if (!usedAddresses.has(address)) return address;
  }
  throw new HttpError(500, `no available IPv4 addresses on this network's address pools`);
}
