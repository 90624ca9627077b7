/**
 * The addresses available to containers in an IPv4 subnet. The returned function gives the nth address, counting from 0
 * and skipping the network, broadcast, and gateway addresses.
 * @throws RangeError if the subnet is invalid, or (from the function) if it has no such address.
 */
export function createSubnetAddressLookup(subnet: string, gateway: string): (index: number) => string {
  const [base = '', prefixText = ''] = subnet.split('/');
  const prefix = Number(prefixText);
  const network = ipv4ToNumber(base);
  if (network === undefined || !/^\d{1,2}$/.test(prefixText) || prefix > 32)
    throw new RangeError(`not an IPv4 subnet: ${subnet}`);
  const size = 2 ** (32 - prefix);
  const first = network - (network % size) + 1;
  const last = first + size - 3;
  const gatewayNumber = ipv4ToNumber(gateway);
  return (index) => {
    const candidate = first + index;
    const address =
      gatewayNumber !== undefined && gatewayNumber >= first && candidate >= gatewayNumber
        ? candidate + 1
        : candidate;
    if (!Number.isInteger(index) || index < 0 || address > last)
      throw new RangeError(`${subnet} has no address number ${index}`);
    return numberToIpv4(address);
  };
}

/** Whether an IPv4 address belongs to a subnet. */
export function isInSubnet(address: string, subnet: string): boolean {
  const [base = '', prefix] = subnet.split('/');
  const networkPartOf = (ip: string) =>
    Math.floor((ipv4ToNumber(ip) ?? Number.NaN) / 2 ** (32 - Number(prefix)));
  return networkPartOf(address) === networkPartOf(base);
}

export function lastEighthOfSubnet(subnet: string): string {
  const [base = '', prefix] = subnet.split('/');
  const size = 2 ** (32 - Number(prefix));
  return `${numberToIpv4((ipv4ToNumber(base) ?? 0) + (size / 8) * 7)}/${Number(prefix) + 3}`;
}

const numberToIpv4 = (address: number): string =>
  [24, 16, 8, 0].map((shift) => Math.floor(address / 2 ** shift) % 256).join('.');

function ipv4ToNumber(address: string): number | undefined {
  const parts = address.split('.');
  if (parts.length !== 4 || !parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256))
    return undefined;
  return parts.reduce((sum, part) => sum * 256 + Number(part), 0);
}
