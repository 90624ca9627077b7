import { timeLimits } from '../../time-limits';
import type { Engine } from '../engine';
import { execInContainer } from '../exec/exec';
import { DOCKER_DNS_HEX } from './ports';

// Redis looks host names up in its main thread, and answers nobody meanwhile.

/** Covers the second for which a replica answers between two lookups. Ends early if a socket leads to port 53. */
const SAMPLE_SOCKETS_SCRIPT = `
for pause in 0.4 0.4 0.4 0; do
  sockets=$(cat /proc/net/udp /proc/net/udp6 2>/dev/null); echo "$sockets"
  case $sockets in *':0035 01 '*) break; esac; sleep $pause
done`;

/** Whether a program in a container is waiting for a DNS server. Takes up to a second or so. @throws Failure */
export async function isWaitingForDns(engine: Engine, id: string): Promise<boolean> {
  const { stdout } = await execInContainer(engine, id, ['sh', '-c', SAMPLE_SOCKETS_SCRIPT], {
    timeoutMs: timeLimits.exec,
  });
  return hasDnsQuery(stdout);
}

/** @param listing the text of /proc/net/udp and udp6 (proc(5)) */
export function hasDnsQuery(listing: string): boolean {
  const sockets = [...listing.matchAll(/^ *\d+: (\w+):\w+ \w+:(\w+) /gm)].map(([, address, remotePort]) => ({
    address,
    remotePort: Number.parseInt(remotePort ?? '', 16),
  }));
  // musl does not connect its socket, so it has no remote port. Only on the host's network are there others like it.
  const hasOwnNetwork = sockets.some(({ address }) => address === DOCKER_DNS_HEX);
  return sockets.some(
    ({ address, remotePort }) => remotePort === 53 || (hasOwnNetwork && address !== DOCKER_DNS_HEX),
  );
}

/** A sentinel that stands still for this long enters TILT mode. */
const TILT_SECONDS = 2;

/**
 * A name in /etc/hosts stays when its container stops. Without getent, bash looks the name up to open a UDP socket, over
 * which nothing is sent.
 */
const TIMED_LOOKUP_SCRIPT = `
grep -qwF -- "$1" /etc/hosts && exit 0
if command -v getent; then timeout ${TILT_SECONDS} getent ahosts "stopped-$1"
else timeout ${TILT_SECONDS} bash -c ': <"/dev/udp/$0/9"' "stopped-$1"; fi`;

/**
 * Whether looking up a container's name would block a sentinel once that container has stopped, and the engine passes
 * the question on to another DNS server. Undefined if that cannot be tried in this image.
 * @throws Failure
 */
export async function wouldStoppedHostLookupBlock(
  engine: Engine,
  id: string,
  name: string,
): Promise<boolean | undefined> {
  const { exitCode } = await execInContainer(engine, id, ['sh', '-c', TIMED_LOOKUP_SCRIPT, 'sh', name], {
    timeoutMs: timeLimits.exec,
  });
  // The codes of timeout in coreutils and in BusyBox.
  if (exitCode === 124 || exitCode === 143) return true;
  // Found, or not found by bash or getent. Higher codes mean that a program is missing.
  return exitCode <= 2 ? false : undefined;
}
