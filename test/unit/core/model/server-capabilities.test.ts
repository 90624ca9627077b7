import { describe, expect, test } from 'vitest';
import {
  type ServerCapability,
  serverLacks,
  serverSupports,
} from '../../../../src/core/model/images/server-capabilities';
import { parseServerVersion, versionInImageTag } from '../../../../src/core/model/images/server-version';
import { parseInfo, parseServerFacts } from '../../../../src/core/model/parse/info';

/** A version just below the boundary, and the version at it. */
type Boundary = readonly [below: string, first: string];
type Boundaries = readonly [redis: Boundary | 'never', valkey: Boundary | 'never' | 'always'];

const V5_0: Boundary = ['4.0.14', '5.0.0'];
const V6_0: Boundary = ['5.0.14', '6.0.0'];
const V6_2: Boundary = ['6.1.240', '6.2.0'];
const V7_0: Boundary = ['6.2.20', '7.0.0'];
const V7_2: Boundary = ['7.1.240', '7.2.0'];
const V8_0: Boundary = ['7.9.240', '8.0.0'];
const V8_4: Boundary = ['8.3.240', '8.4.0'];
const V9_0: Boundary = ['8.1.4', '9.0.0'];

const BOUNDARIES: Record<ServerCapability, Boundaries> = {
  acl: [V6_0, 'always'],
  aclChannels: [V6_2, 'always'],
  aclDryRun: [V7_0, 'always'],
  fineGrainedAcl: [V7_0, 'always'],
  protectedModeDespiteBind: [V7_0, 'always'],
  replicaTerminology: [V5_0, 'always'],
  clientPauseWrite: [V6_2, 'always'],
  clientSetInfo: [V7_2, 'always'],
  evalReadOnly: [V7_0, 'always'],
  pexpireTime: [V7_0, 'always'],
  subcommandStats: [V7_0, 'always'],
  bindSourceAddr: [V7_0, 'always'],
  enableDebugCommand: [V7_0, 'always'],
  strictSaveDirective: [V7_0, 'always'],
  multiPartAof: [V7_0, 'always'],
  lz4Snapshots: ['never', ['9.1.2', '9.2.0']],
  sentinelAcl: [V6_2, 'always'],
  sentinelHostnames: [V6_2, 'always'],
  sentinelRedactsPassword: [V7_0, 'always'],
  sentinelReconnectsOnNewPassword: [V7_0, 'always'],
  sentinelPrimaryCommands: ['never', V8_0],
  sentinelCoordinatedFailover: ['never', V9_0],
  cliCluster: [V5_0, 'always'],
  cliClusterHostnames: [V7_0, 'always'],
  cliClusterBusPort: [V7_0, 'always'],
  clusterAnnounceHostname: [V7_0, 'always'],
  clusterAnnounceClientIp: ['never', V8_0],
  clusterAnnounceClientPort: ['never', V9_0],
  clusterBusProtectedMode: [['8.10.1', '8.11.0'], 'never'],
  nodesConfAuxFields: [V7_2, 'always'],
  taggedSortPatterns: [
    ['7.3.240', '7.4.0'],
    ['7.2.11', '8.0.0'],
  ],
  resetsElectionTimer: ['never', V8_0],
  alwaysVotesInManualFailover: ['never', ['8.0.6', '8.1.0']],
  slotRanges: [V7_0, 'always'],
  slotStats: [['8.1.240', '8.2.0'], V8_0],
  replicatedSetSlot: ['never', V8_0],
  atomicSlotMigration: [V8_4, V9_0],
  failsMigrationOnRejectedKeys: [['8.11.240', '8.12.0'], 'never'],
  clusterGetSlotMigrations: ['never', V9_0],
  hidesStrandedKeys: [V8_4, 'never'],
  deletesStrandedKeysOnStart: [V8_4, V8_0],
  deletesStrandedKeysOnFailover: ['never', V9_0],
  selectiveEntryPoint: [V8_0, V8_0],
  bundledSearch: [V8_0, 'never'],
  searchIgnoresClientEndpoints: [['8.8.1', '8.9.0'], 'never'],
};

const FIRST_VALKEY = '7.2.5';
const FAR_FUTURE = '10.0.0';

function expectedSupport(boundary: Boundaries[number]): Record<string, boolean> {
  if (boundary === 'never') return { [FIRST_VALKEY]: false, [FAR_FUTURE]: false };
  if (boundary === 'always') return { [FIRST_VALKEY]: true, [FAR_FUTURE]: true };
  const [below, first] = boundary;
  return { [below]: false, [first]: true, [FAR_FUTURE]: true };
}

describe.each(Object.keys(BOUNDARIES) as ServerCapability[])('%s', (capability) => {
  const [redis, valkey] = BOUNDARIES[capability];

  test.each([
    ['redis', redis],
    ['valkey', valkey],
  ] as const)('in %s: %j', (product, boundary) => {
    for (const [version, isSupported] of Object.entries(expectedSupport(boundary))) {
      expect(serverSupports({ product, version }, capability), version).toBe(isSupported);
      expect(serverLacks({ product, version }, capability), version).toBe(!isSupported);
    }
  });
});

test.each([undefined, '', '?', 'unstable'])(
  'the version %j neither supports nor lacks a capability',
  (version) => {
    const server = version === undefined ? undefined : ({ product: 'redis', version } as const);
    expect(serverSupports(server, 'acl')).toBe(false);
    expect(serverLacks(server, 'acl')).toBe(false);
  },
);

test('a missing minor number counts as 0', () => {
  expect(serverSupports({ product: 'redis', version: '7' }, 'slotRanges')).toBe(true);
  expect(serverLacks({ product: 'redis', version: '7' }, 'clientSetInfo')).toBe(true);
});

test('Valkey is judged by valkey_version, not by the redis_version that it reports too', () => {
  const server = parseServerFacts(parseInfo('redis_version:7.2.4\r\nvalkey_version:9.0.0\r\n'));
  expect(serverSupports(server, 'atomicSlotMigration')).toBe(true);
});

test('the version may come from --version or from the tag of an image', () => {
  expect(serverSupports(parseServerVersion('Redis server v=8.2.1 sha=00000000:0'), 'slotStats')).toBe(true);
  expect(serverLacks(versionInImageTag('redis:8.0-alpine'), 'slotStats')).toBe(true);
  expect(serverSupports(versionInImageTag('redis:latest'), 'slotStats')).toBe(true);
});
