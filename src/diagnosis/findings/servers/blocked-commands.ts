import { joinFirstThreeNames } from '../../../core/model/node-names';
import {
  REPLICA_TO_MASTER_COMMANDS,
  SENTINEL_PEER_COMMANDS,
  SENTINEL_TO_DATA_NODE_COMMANDS,
} from '../../../core/model/observed/evidence/required-commands';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  remedyForDownNodes,
} from '../../../core/model/rules/rule';
import { SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes } from '../../../core/model/topology';
import { aclRefusalEvidenceLine, recentAclRefusals } from '../../recent-refusals';
import { withRestartAdvice } from '../../restart-advice';
import { defineRule, evidenceOfFirstFew, matchNodesWhere, type RuleMatchDraft } from '../define-rule';
import { possibleReplicationLinks } from '../possible-links';
import { type MonitoringSentinel, monitoringSentinelsIn } from '../sentinel/sentinel-views';

/** A command that a node does not accept from a replica or sentinel. */
interface BlockedCommand {
  readonly node: NodeSnapshot;
  readonly command: string;
  /** The user who lacks the permission; undefined if the command is renamed. */
  readonly user?: string;
}

function deniedCommandsOn(
  node: NodeSnapshot,
  commands: readonly string[],
  user = 'default',
): BlockedCommand[] {
  const denied = node.evidence?.deniedCommands?.find((entry) => entry.user === user)?.commands ?? [];
  return commands.filter((command) => denied.includes(command)).map((command) => ({ node, command, user }));
}

const missingCommandsOn = (node: NodeSnapshot, commands: readonly string[]): BlockedCommand[] =>
  commands
    .filter((command) => node.evidence?.missingCommands?.includes(command))
    .map((command) => ({ node, command }));

const isVoteCommand = (command: string): boolean => command === SENTINEL_PEER_COMMANDS[1];

/** The users as which a sentinel may be logged in to a node; empty if that is unknown. */
export function sentinelUsersOn(target: NodeSnapshot, { node, view }: MonitoringSentinel): readonly string[] {
  const file = node.evidence?.sentinelConfigFile;
  if (file) {
    const login =
      target.intendedRole === 'sentinel'
        ? file.peerLogin
        : file.logins.find(({ name }) => name === view.masterName);
    return [login?.user ?? 'default'];
  }
  const connectedUsers = target.evidence?.sentinelUsers ?? [];
  if (connectedUsers.length > 0) return connectedUsers;
  // Only a sentinel has a reason to send these commands.
  const aclRefusals = recentAclRefusals(target).filter(
    ({ object }) => isVoteCommand(object) || object === '__sentinel__:hello',
  );
  return aclRefusals.flatMap(({ user }) => user ?? []);
}

/** The commands that a sentinel sends to a node under their usual names. */
export function sentinelCommandsSentTo(
  target: NodeSnapshot,
  { node, pollResult }: MonitoringSentinel,
): readonly string[] {
  if (target.intendedRole === 'sentinel') return SENTINEL_PEER_COMMANDS;
  const renamedCommands = node.evidence?.sentinelConfigFile?.renamedCommands ?? [];
  // This release starts every change of role with FAILOVER ABORT (valkey-io/valkey#2779).
  const sendsFailoverAbort = pollResult.server.product === 'valkey' && pollResult.server.version === '9.0.0';
  return [...SENTINEL_TO_DATA_NODE_COMMANDS, ...(sendsFailoverAbort ? ['failover'] : [])].filter(
    (command) => !renamedCommands.includes(command.split('|')[0] ?? ''),
  );
}

function blockedForSentinels(snapshot: TopologySnapshot): BlockedCommand[] {
  return monitoringSentinelsIn(snapshot).flatMap((sentinel) =>
    snapshot.nodes
      .filter((target) => target !== sentinel.node)
      .flatMap((target) => {
        const commands = sentinelCommandsSentTo(target, sentinel);
        return [
          // Only its file shows whether a sentinel has been told the new names.
          ...(sentinel.node.evidence?.sentinelConfigFile ? missingCommandsOn(target, commands) : []),
          ...sentinelUsersOn(target, sentinel).flatMap((user) => deniedCommandsOn(target, commands, user)),
        ];
      }),
  );
}

function blockedForReplicas(snapshot: TopologySnapshot): BlockedCommand[] {
  if (snapshot.shape === 'replication') return [];
  return possibleReplicationLinks(snapshot).flatMap(({ replica: { evidence }, master }) =>
    evidence?.config
      ? [
          ...missingCommandsOn(master, REPLICA_TO_MASTER_COMMANDS),
          ...deniedCommandsOn(master, REPLICA_TO_MASTER_COMMANDS, evidence.config.masterLogin?.user),
        ]
      : [],
  );
}

export const blockedCommandsRule = defineRule({
  id: 'blocked-commands',
  requiredInputs: ['acl', 'file', 'config'],
  optionalInputs: ['container'],
  summary: 'A command that a failover needs is renamed or not permitted',
  severities: ['error'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const allBlocked = [...blockedForSentinels(snapshot), ...blockedForReplicas(snapshot)];
    // If the master can be started, the repair of `no-master` is the fastest way out.
    const keepsMasterDown = remedyForDownNodes(dataNodes(snapshot)) === undefined;
    return [
      matchNeedlessRenames(snapshot),
      matchBlockedCommands('renamed', allBlocked, keepsMasterDown),
      matchBlockedCommands('denied', allBlocked, keepsMasterDown),
    ].flat();
  },
});

/** A server that knows a command by its own name knows it by no other. */
function matchNeedlessRenames(snapshot: TopologySnapshot): RuleMatchDraft | [] {
  const renames = monitoringSentinelsIn(snapshot).flatMap(({ node }) =>
    SENTINEL_TO_DATA_NODE_COMMANDS.flatMap((command) => {
      const [name = ''] = command.split('|');
      const server =
        node.evidence?.sentinelConfigFile?.renamedCommands?.includes(name) &&
        node.evidence.sentinelConfigFile.masterNames.length === 1 &&
        snapshot.nodes.find(
          ({ evidence }) => evidence?.deniedCommands && evidence.missingCommands?.includes(command) === false,
        );
      return server ? { node, server, name: name.toUpperCase() } : [];
    }),
  );
  const [first] = renames;
  if (!first) return [];
  const nodes = [...new Set(renames.map(({ node }) => node))];
  return {
    subjectKey: 'sentinels',
    what: text(
      'The command {0} is renamed in the configuration of {1}, but not on {2}',
      first.name,
      joinFirstThreeNames(nodes),
      first.server.name,
    ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: nodeIdsOf(nodes),
    evidence: evidenceOfFirstFew(renames, ({ node, name }) =>
      inferredEvidenceLine(node, `has sentinel rename-command for ${name}`),
    ),
    remedy: text('Rename the same commands on all servers and sentinels, or on none.'),
  };
}

function matchBlockedCommands(
  about: 'renamed' | 'denied',
  allBlocked: readonly BlockedCommand[],
  keepsMasterDown: boolean,
): RuleMatchDraft | [] {
  const blocked = allBlocked.filter(({ user }) => (user === undefined ? 'renamed' : 'denied') === about);
  if (blocked.length === 0) return [];
  const nodes = [...new Set(blocked.map(({ node }) => node))];
  const commands = [...new Set(blocked.map(({ command }) => command))];
  const users = [...new Set(blocked.flatMap(({ user }) => user ?? []))].join(', ');
  const formatCommands = (names: readonly string[]): string =>
    [...new Set(names)].join(', ').replaceAll('|', ' ').toUpperCase();
  const usesChannel = commands.includes('publish') || commands.includes('subscribe');
  const hindersReplicas = REPLICA_TO_MASTER_COMMANDS.some((command) => commands.includes(command));
  const aclRules = [
    ...commands.map((command) => `+${command}`),
    ...(usesChannel ? ['&__sentinel__:hello'] : []),
  ];
  return {
    subjectKey: about,
    what:
      about === 'renamed'
        ? text(
            'A failover needs commands that are renamed or disabled on {0}: {1}',
            joinFirstThreeNames(nodes),
            formatCommands(commands),
          )
        : text(
            'A failover needs commands that the ACL of {0} does not permit: {1}',
            joinFirstThreeNames(nodes),
            formatCommands(commands),
          ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: nodeIdsOf(nodes),
    evidence: evidenceOfFirstFew(nodes, (node) => {
      const nodeCommands = formatCommands(
        blocked.filter((b) => b.node === node).map(({ command }) => command),
      );
      const loggedRefusal = recentAclRefusals(node).find(({ user, object }) =>
        blocked.some((one) => one.user === user && [one.command, one.command.split('|')[0]].includes(object)),
      );
      return [
        inferredEvidenceLine(
          node,
          about === 'renamed' ? `does not know ${nodeCommands}` : `user ${users} may not run ${nodeCommands}`,
        ),
        ...(loggedRefusal ? [aclRefusalEvidenceLine(node, loggedRefusal)] : []),
      ];
    }),
    remedy:
      about === 'renamed'
        ? text(
            'Remove the rename-command lines for these commands (REDIS_DISABLE_COMMANDS in Bitnami’s images), or tell the sentinels the new names.',
          )
        : nodes.every(({ intendedRole: intended }) => intended === 'sentinel')
          ? text('Give {0} these permissions on every sentinel: {1}', users, aclRules.join(' '))
          : text('Give {0} these permissions on every node: {1}', users, aclRules.join(' ')),
    symptoms: [
      keepsMasterDown &&
        commands.some((command) => isVoteCommand(command) || command === 'slaveof') &&
        'no-master',
      (usesChannel || commands.includes('ping') || commands.includes('info')) &&
        SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER,
      hindersReplicas && ['link-unexplained', 'unreachable-replica', 'replica-behind'],
    ],
  };
}

const errorReplyOf = ({ pollResult }: NodeSnapshot): string =>
  ('cause' in pollResult && pollResult.cause?.trim()) || '';

export const hasRenamedSentinelCommand = (node: NodeSnapshot): boolean =>
  /unknown command .?sentinel\b/i.test(errorReplyOf(node));

export const sentinelCommandRenamedRule = defineRule({
  id: 'renamed-sentinel',
  summary: 'Sentinels do not know the command SENTINEL',
  severities: ['error'],
  find: matchNodesWhere(hasRenamedSentinelCommand, (affectedSentinels) => ({
    subjectKey: 'sentinels',
    what: text('The command SENTINEL is renamed or disabled on {0}', joinFirstThreeNames(affectedSentinels)),
    why: text(
      'Clients need this command to look up the master, and sentinels need it to ask each other for votes.',
    ),
    evidence: affectedSentinels.map((node) => quotedEvidenceLine(node, errorReplyOf(node))),
    remedy: withRestartAdvice(
      text(
        'Remove “{0}” from the configuration of {1}.',
        'rename-command SENTINEL',
        joinFirstThreeNames(affectedSentinels),
      ),
      affectedSentinels,
    ),
  })),
});
