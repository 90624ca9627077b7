import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { FindingRule, RuleInput } from '../../../../src/core/model/rules/rule';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';

/** The input that each field comes from. Undefined: INFO, or the commands that give a node's poll result. */
const INPUTS: Record<keyof NodeEvidence, RuleInput | undefined> = {
  at: undefined,
  counters: undefined,
  earlierCounters: undefined,
  changedSinceStart: undefined,
  misdirectedCommands: undefined,
  timeSeries: undefined,
  monitoredMasters: undefined,
  errorCounts: undefined,
  newErrorCounts: undefined,
  foreignSentinels: undefined,
  sentinelUsers: 'acl',
  aclLog: 'acl',
  masterDnsLookup: 'container',
  isMeantAsMaster: 'container',
  mayHideHostnames: undefined,
  settingsAtStart: 'container',
  cliAccess: undefined,
  isCertificateForServersOnly: undefined,
  configFile: undefined,
  unreadConfig: 'container',
  serversSharingDataFiles: 'container',
  interruptedRecreationContainer: 'container',
  promotionBlock: 'container',
  isPausedByUs: 'container',
  keysInUnassignedOrOpenSlots: 'cluster',
  keysOutsideOwnSlots: 'keys',
  config: 'config',
  settings: 'config',
  loadedModules: 'config',
  authRules: 'acl',
  deniedCommands: 'acl',
  missingCommands: 'acl',
  writesPaused: 'pause',
  sentinelConfigFile: 'file',
  log: 'log',
  fatalLine: 'log',
  linkError: 'log',
  isLogUnreadable: 'log',
  container: 'container',
  persistenceAtStart: 'container',
  startsAsMaster: 'container',
  // Only words the advice.
  isStartedByHand: undefined,
  getsSameIdAtStart: 'container',
  replicaOfAtStart: 'container',
  sharesContainerWith: 'container',
  duplicateModules: 'container',
  certificate: 'container',
  cpuCoresUsed: 'container',
  searchVersion: 'container',
  portsUnreachableBySearch: 'container',
  isContainerAddressReachable: 'container',
  wrongAnnouncedAddress: 'container',
  isEngineRemote: 'container',
};

/** These fields of a container are the node's address. */
const ADDRESS = ['ip', 'name', 'disconnectedFromNetwork'];

/** Runs each rule, and names what it reads without declaring it. */
export function undeclaredReads(
  topology: TopologySnapshot,
  rules: readonly FindingRule[] = ALL_RULES,
): string[] {
  const found = new Set<string>();
  for (const { id, requiredInputs, optionalInputs = [], find } of rules) {
    const watch = <T extends object>(facts: T, inputOf: (field: string) => RuleInput | undefined) =>
      new Proxy(facts, {
        get(target, field) {
          const input = inputOf(String(field));
          if (input && ![...requiredInputs, ...optionalInputs].includes(input))
            found.add(`${id} reads ${input}`);
          return Reflect.get(target, field);
        },
      });
    const nodes = topology.nodes.map((node) => ({
      ...node,
      container:
        node.container &&
        watch(node.container, (field) => (ADDRESS.includes(field) ? undefined : 'container')),
      evidence: watch(node.evidence ?? { at: 0 }, (field) => INPUTS[field as keyof NodeEvidence]),
    }));
    find({ ...topology, nodes });
  }
  return [...found];
}
