import { joinFirstNames } from '../../../core/model/node-names';
import {
  REPLICA_COMMANDS,
  SENTINEL_COMMANDS,
  SENTINEL_PEER_COMMANDS,
} from '../../../core/model/observed/evidence/required-commands';
import { bringBackRemedy, evidenceLine, idsOf, observationLine } from '../../../core/model/rules/rule';
import { SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes } from '../../../core/model/topology';
import { adviseRestart } from '../../restart-advice';
import { aclRefusalLine, recentAclRefusals } from '../../server-records';
import { defineRule, type MatchDraft, onNodesWhere, quoteFirstFew } from '../define-rule';
import { possibleReplicationLinks } from '../possible-links';
import { type MonitoringSentinel, monitoringSentinelsIn } from '../sentinel/sentinel-views';

/** A command that a node does not accept from a replica or sentinel. */
interface BlockedCommand {
  readonly node: NodeSnapshot;
  readonly command: string;
  /** The user who lacks the permission; undefined if the command is renamed. */
  readonly user?: string;
}

function deniedOn(node: NodeSnapshot, commands: readonly string[], user = 'default'): BlockedCommand[] {
  const denied = node.evidence?.deniedCommands?.find((entry) => entry.user === user)?.commands ?? [];
  return commands.filter((command) => denied.includes(command)).map((command) => ({ node, command, user }));
}

const missingOn = (node: NodeSnapshot, commands: readonly string[]): BlockedCommand[] =>
  commands
    .filter((command) => node.evidence?.missingCommands?.includes(command))
    .map((command) => ({ node, command }));

const isVote = (command: string): boolean => command === SENTINEL_PEER_COMMANDS[1];

/** The users as which a sentinel may be logged in to a node; empty if that is unknown. */
export function sentinelUsersOn(target: NodeSnapshot, { node, view }: MonitoringSentinel): readonly string[] {
  const file = node.evidence?.file;
  if (file) {
    const login =
      target.intended === 'sentinel'
        ? file.peerLogin
        : file.logins.find(({ name }) => name === view.masterName);
    return [login?.user ?? 'default'];
  }
  const connectedUsers = target.evidence?.sentinelUsers ?? [];
  if (connectedUsers.length > 0) return connectedUsers;
  // Only a sentinel has a reason to send these commands.
  const refused = recentAclRefusals(target).filter(
    ({ object }) => isVote(object) || object === '__sentinel__:hello',
  );
  return refused.flatMap(({ user }) => user ?? []);
}

/** The commands that a sentinel sends to a node under their usual names. */
export function commandsSentTo(
  target: NodeSnapshot,
  { node, answer }: MonitoringSentinel,
): readonly string[] {
  if (target.intended === 'sentinel') return SENTINEL_PEER_COMMANDS;
  const renamed = node.evidence?.file?.renamed ?? [];
  // This release starts every change of role with FAILOVER ABORT (valkey-io/valkey#2779).
  const sendsFailoverAbort = answer.server.product === 'valkey' && answer.server.version === '9.0.0';
  return [...SENTINEL_COMMANDS, ...(sendsFailoverAbort ? ['failover'] : [])].filter(
    (command) => !renamed.includes(command.split('|')[0] ?? ''),
  );
}

function blockedForSentinels(snapshot: TopologySnapshot): BlockedCommand[] {
  return monitoringSentinelsIn(snapshot).flatMap((sentinel) =>
    snapshot.nodes
      .filter((target) => target !== sentinel.node)
      .flatMap((target) => {
        const commands = commandsSentTo(target, sentinel);
        return [
          // Only its file shows whether a sentinel has been told the new names.
          ...(sentinel.node.evidence?.file ? missingOn(target, commands) : []),
          ...sentinelUsersOn(target, sentinel).flatMap((user) => deniedOn(target, commands, user)),
        ];
      }),
  );
}

function blockedForReplicas(snapshot: TopologySnapshot): BlockedCommand[] {
  if (snapshot.shape === 'replication') return [];
  return possibleReplicationLinks(snapshot).flatMap(({ replica: { evidence }, master }) =>
    evidence?.config
      ? [
          ...missingOn(master, REPLICA_COMMANDS),
          ...deniedOn(master, REPLICA_COMMANDS, evidence.config.masterLogin?.user),
        ]
      : [],
  );
}

export const blockedCommands = defineRule({
  id: 'blocked-commands',
  needs: ['acl', 'file', 'config'],
  uses: ['container'],
  summary: 'A command that a failover needs is renamed or not permitted',
  severities: ['error'],
  afterMs: 5000,
  find: (snapshot) => {
    const blocked = [...blockedForSentinels(snapshot), ...blockedForReplicas(snapshot)];
    // If the master can be started, the repair of `no-master` is the fastest way out.
    const keepsMasterDown = bringBackRemedy(dataNodes(snapshot)) === undefined;
    return [
      matchNeedlessRenames(snapshot),
      matchBlockedCommands('renamed', blocked, keepsMasterDown),
      matchBlockedCommands('denied', blocked, keepsMasterDown),
    ].flat();
  },
});

/** A server that knows a command by its own name knows it by no other. */
function matchNeedlessRenames(snapshot: TopologySnapshot): MatchDraft | [] {
  const renames = monitoringSentinelsIn(snapshot).flatMap(({ node }) =>
    SENTINEL_COMMANDS.flatMap((command) => {
      const [name = ''] = command.split('|');
      const server =
        node.evidence?.file?.renamed?.includes(name) &&
        node.evidence.file.monitors.length === 1 &&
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
    about: 'sentinels',
    what: text(
      'The command {0} is renamed in the configuration of {1}, but not on {2}',
      first.name,
      joinFirstNames(nodes),
      first.server.name,
    ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: idsOf(nodes),
    evidence: quoteFirstFew(renames, ({ node, name }) =>
      observationLine(node, `has sentinel rename-command for ${name}`),
    ),
    remedy: text('Rename the same commands on all servers and sentinels, or on none.'),
  };
}

function matchBlockedCommands(
  about: 'renamed' | 'denied',
  allBlocked: readonly BlockedCommand[],
  keepsMasterDown: boolean,
): MatchDraft | [] {
  const blocked = allBlocked.filter(({ user }) => (user === undefined ? 'renamed' : 'denied') === about);
  if (blocked.length === 0) return [];
  const nodes = [...new Set(blocked.map(({ node }) => node))];
  const commands = [...new Set(blocked.map(({ command }) => command))];
  const users = [...new Set(blocked.flatMap(({ user }) => user ?? []))].join(', ');
  const formatCommands = (names: readonly string[]): string =>
    [...new Set(names)].join(', ').replaceAll('|', ' ').toUpperCase();
  const usesChannel = commands.includes('publish') || commands.includes('subscribe');
  const hindersReplicas = REPLICA_COMMANDS.some((command) => commands.includes(command));
  const aclRules = [
    ...commands.map((command) => `+${command}`),
    ...(usesChannel ? ['&__sentinel__:hello'] : []),
  ];
  return {
    about,
    what:
      about === 'renamed'
        ? text(
            'A failover needs commands that are renamed or disabled on {0}: {1}',
            joinFirstNames(nodes),
            formatCommands(commands),
          )
        : text(
            'A failover needs commands that the ACL of {0} does not permit: {1}',
            joinFirstNames(nodes),
            formatCommands(commands),
          ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: idsOf(nodes),
    evidence: quoteFirstFew(nodes, (node) => {
      const nodeCommands = formatCommands(
        blocked.filter((b) => b.node === node).map(({ command }) => command),
      );
      const loggedRefusal = recentAclRefusals(node).find(({ user, object }) =>
        blocked.some((one) => one.user === user && [one.command, one.command.split('|')[0]].includes(object)),
      );
      return [
        observationLine(
          node,
          about === 'renamed' ? `does not know ${nodeCommands}` : `user ${users} may not run ${nodeCommands}`,
        ),
        ...(loggedRefusal ? [aclRefusalLine(node, loggedRefusal)] : []),
      ];
    }),
    remedy:
      about === 'renamed'
        ? text(
            'Remove the rename-command lines for these commands (REDIS_DISABLE_COMMANDS in Bitnami’s images), or tell the sentinels the new names.',
          )
        : nodes.every(({ intended }) => intended === 'sentinel')
          ? text('Give {0} these permissions on every sentinel: {1}', users, aclRules.join(' '))
          : text('Give {0} these permissions on every node: {1}', users, aclRules.join(' ')),
    explains: [
      keepsMasterDown && commands.some((command) => isVote(command) || command === 'slaveof') && 'no-master',
      (usesChannel || commands.includes('ping') || commands.includes('info')) &&
        SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER,
      hindersReplicas && ['link-unexplained', 'unreachable-replica', 'replica-behind'],
    ],
  };
}

const refusalOf = ({ answer }: NodeSnapshot): string => ('cause' in answer && answer.cause?.trim()) || '';

export const hasRenamedSentinel = (node: NodeSnapshot): boolean =>
  /unknown command .?sentinel\b/i.test(refusalOf(node));

export const renamedSentinel = defineRule({
  id: 'renamed-sentinel',
  summary: 'Sentinels do not know the command SENTINEL',
  severities: ['error'],
  find: onNodesWhere(hasRenamedSentinel, (renamed) => ({
    about: 'sentinels',
    what: text('The command SENTINEL is renamed or disabled on {0}', joinFirstNames(renamed)),
    why: text(
      'Clients need this command to look up the master, and sentinels need it to ask each other for votes.',
    ),
    evidence: renamed.map((node) => evidenceLine(node, refusalOf(node))),
    remedy: adviseRestart(
      text('Remove “{0}” from the configuration of {1}.', 'rename-command SENTINEL', joinFirstNames(renamed)),
      renamed,
    ),
  })),
});
