/**
 * Tells from the size of a discarded part of a replication stream whether it had writes. An idle master sends only pings and the
 * hello messages of sentinels, whose sizes and rates are known.
 */

import { parseCommandCounts } from '../parse/client-list';
import type { InfoFields } from '../parse/info';
import type { TopologySnapshot } from '../snapshot';
import { hostOf, sentinelNodes, sentinelViewsOf } from '../topology';

export type WriteLikelihood = 'none' | 'possible' | 'certain';

export interface DiscardedRangeFacts {
  readonly bytes: number;
  /** From when the successor noticed that its link was gone until the range ended. */
  readonly durationSeconds: number;
  /** Whether that link had worked until then. */
  readonly wasLinkAlive: boolean;
  /** `repl-ping-replica-period` */
  readonly pingPeriodSeconds: number;
  /** The reply of the master that wrote the range to INFO ALL; undefined if it has restarted since, or does not respond. */
  readonly info: InfoFields | undefined;
}

const PING_BYTES = 14;

/** Nothing, one SELECT, or the REPLCONF GETACK of a WAIT or a shutdown. */
const EXTRA_BYTES = [0, 23, 37] as const;

const HELLO_INTERVAL_SECONDS = 2;

/** A sentinel sends no more to a server while this many of its commands are unanswered (sentinel.c). */
const SENTINEL_MAX_PENDING_COMMANDS = 100;

/** The PUBLISH of a hello message without its two addresses, two epochs and the master's name (sentinel.c, sentinelSendHello). */
const HELLO_FRAME_BYTES = 49 + 40 + 7;

/** A link can be silent for this long before the replica notices (`repl-timeout`). */
const REPL_TIMEOUT_SECONDS = 60;

const DEFAULT_NODE_TIMEOUT_MS = 15_000;

/** If messages differ in size, their sums soon cover every number. Up to this many bytes of doubt, a match still means something. */
const MAX_SPREAD_BYTES = 6;

/** The deletion of an expired or evicted key is assumed to be no larger. */
const MAX_DELETION_BYTES = 300;

interface BackgroundTraffic {
  readonly pingCount: number;
  readonly helloCount: number;
  readonly helloBytes: readonly [least: number, most: number];
}

export function likelihoodOfWritesInRange(
  topology: TopologySnapshot,
  facts: DiscardedRangeFacts,
): WriteLikelihood {
  const { bytes, durationSeconds: seconds, info } = facts;
  const expectedTraffic = estimateBackgroundTraffic(
    topology,
    facts,
    seconds + failureDetectionSeconds(topology),
  );
  const maxTraffic = facts.wasLinkAlive
    ? expectedTraffic
    : estimateBackgroundTraffic(
        topology,
        facts,
        seconds + failureDetectionSeconds(topology) + REPL_TIMEOUT_SECONDS,
      );
  if (matchesBackgroundTraffic(bytes, expectedTraffic, MAX_SPREAD_BYTES)) return 'none';
  if (!info) return 'possible';
  const queuedHellos = queuedHelloLimit(info, sentinelNodes(topology).length);
  if (queuedHellos === undefined) return 'possible';
  const deletions = ['expired_keys', 'expired_subkeys', 'evicted_keys'].map((field) =>
    Number(info.get(field) ?? 0),
  );
  const deletionBytes = deletions.reduce((sum, count) => sum + count * MAX_DELETION_BYTES, 0);
  // One digit that we have miscounted in a hello message must not turn into a verdict.
  const isWithinExpected =
    (expectedTraffic.helloCount > 0 || deletionBytes > 0) &&
    bytes <= maxBytesOf(expectedTraffic) + queuedHellos * expectedTraffic.helloBytes[1] + deletionBytes;
  return isWithinExpected || matchesBackgroundTraffic(bytes, maxTraffic, Number.POSITIVE_INFINITY)
    ? 'possible'
    : 'certain';
}

/** How long a master is silent before it is replaced, with a margin for the election. */
function failureDetectionSeconds({ nodes, spec }: TopologySnapshot): number {
  const timeoutsMs = nodes.flatMap(sentinelViewsOf).map(({ downAfterMs }) => downAfterMs);
  return (
    Math.max(
      ...(timeoutsMs.length > 0
        ? timeoutsMs
        : [spec?.shape === 'cluster' ? spec.nodeTimeoutMs : DEFAULT_NODE_TIMEOUT_MS]),
    ) /
      1000 +
    3
  );
}

function estimateBackgroundTraffic(
  topology: TopologySnapshot,
  { pingPeriodSeconds: pingSeconds }: DiscardedRangeFacts,
  seconds: number,
): BackgroundTraffic {
  return {
    pingCount: Math.floor(seconds / pingSeconds) + 1,
    // After a failover, each sentinel sends one ahead of time.
    helloCount: sentinelNodes(topology).length * (Math.floor(seconds / HELLO_INTERVAL_SECONDS) + 2),
    helloBytes: helloBytesOf(topology),
  };
}

function helloBytesOf(topology: TopologySnapshot): BackgroundTraffic['helloBytes'] {
  const views = topology.nodes.flatMap(sentinelViewsOf);
  const peers = views.flatMap(({ otherSentinels }) => otherSentinels);
  const sentinels =
    peers.length > 0 ? peers : sentinelNodes(topology).map((node) => ({ ip: hostOf(node), port: node.port }));
  const parts = [
    sentinels.map(({ ip, port }) => `${ip}${port}`),
    views.flatMap((view) => [
      `${view.masterIp}${view.masterPort}`,
      ...view.replicas.map(({ ip, port }) => `${ip}${port}`),
    ]),
    views.map(({ masterName }) => masterName),
    // The epochs before and after the failover. Failed elections raise only the first of the two.
    views.flatMap(({ configEpoch }) => [
      `${configEpoch + 3}${configEpoch}`,
      `${Math.max(0, configEpoch - 1)}`.repeat(2),
    ]),
  ].map((texts) => texts.map((one) => Buffer.byteLength(one)));
  const sizeWith = (pick: (...lengths: number[]) => number): number => {
    const size = parts.reduce((sum, lengths) => sum + pick(...lengths), HELLO_FRAME_BYTES);
    // From 100 bytes on, the length of the message has three digits.
    return size - 49 >= 100 ? size + 1 : size;
  };
  // Without a reply from any sentinel, the size can be anything that is usual.
  return views.length > 0 ? [sizeWith(Math.min), sizeWith(Math.max)] : [120, 300];
}

const maxBytesOf = ({ pingCount, helloCount, helloBytes: [, most] }: BackgroundTraffic): number =>
  pingCount * PING_BYTES + helloCount * most + Math.max(...EXTRA_BYTES);

function matchesBackgroundTraffic(bytes: number, background: BackgroundTraffic, maxSpread: number): boolean {
  const [least, most] = background.helloBytes;
  for (let pings = 0; pings <= background.pingCount && pings * PING_BYTES <= bytes; pings++)
    for (const extra of EXTRA_BYTES) {
      const rest = bytes - pings * PING_BYTES - extra;
      const hellos = Math.ceil(rest / most);
      if (
        rest >= 0 &&
        hellos <= background.helloCount &&
        hellos * least <= rest &&
        hellos * (most - least) <= maxSpread
      )
        return true;
    }
  return false;
}

/**
 * How many hello messages may have piled up in a write pause, in which a sentinel repeats its unanswered one every 100 ms.
 * @returns undefined if clients have published messages too, which are replicated except in a cluster
 */
function queuedHelloLimit(info: InfoFields, sentinels: number): number | undefined {
  const calls = (command: string): number => parseCommandCounts(info).get(command)?.executed ?? 0;
  // A replica gets each hello message twice: directly, and from its master.
  const hellos = sentinels * (2 * (Number(info.get('uptime_in_seconds')) / HELLO_INTERVAL_SECONDS) + 10);
  const excess = calls('publish') + calls('spublish') - hellos;
  if (info.get('cluster_enabled') === '1' || !(excess > 0)) return 0;
  const limit = calls('client|pause') > 0 ? sentinels * SENTINEL_MAX_PENDING_COMMANDS : 0;
  return excess <= limit ? limit : undefined;
}
