import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { FindingRule, RuleInput } from '../../../../src/core/model/rules/rule';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';

/** The input that each field comes from. Undefined: INFO, or the commands that give a node's answer. */
const INPUTS: Record<keyof NodeEvidence, RuleInput | undefined> = {
  at: undefined,
  counters: undefined,
  earlier: undefined,
  changedSinceStart: undefined,
  wrongClients: undefined,
  timeSeries: undefined,
  monitored: undefined,
  errors: undefined,
  newErrors: undefined,
  foreignSentinels: undefined,
  sentinelUsers: 'acl',
  aclLog: 'acl',
  lookup: 'container',
  isMeantAsMaster: 'container',
  mayHideHostnames: undefined,
  startsWith: 'container',
  client: undefined,
  isCertificateForServersOnly: undefined,
  configFile: undefined,
  unreadConfig: 'container',
  otherServers: 'container',
  left: 'container',
  hold: 'container',
  isPausedByUs: 'container',
  strayKeys: 'cluster',
  strandedKeys: 'keys',
  config: 'config',
  settings: 'config',
  loadedModules: 'config',
  access: 'acl',
  deniedCommands: 'acl',
  missingCommands: 'acl',
  writesPaused: 'pause',
  file: 'file',
  log: 'log',
  fatalLine: 'log',
  linkError: 'log',
  isLogUnreadable: 'log',
  container: 'container',
  persistenceAtStart: 'container',
  startsAsMaster: 'container',
  // Only words the advice.
  isStartedByHand: undefined,
  getsIdAtStart: 'container',
  followsAtStart: 'container',
  sharesContainerWith: 'container',
  modules: 'container',
  certificate: 'container',
  coreShare: 'container',
  searchVersion: 'container',
  searchMisses: 'container',
  addressReachable: 'container',
  misannounced: 'container',
  engineIsAway: 'container',
};

/** These fields of a container are the node's address. */
const ADDRESS = ['ip', 'name', 'cutOffFrom'];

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
