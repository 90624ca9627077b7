import { someNames } from '../../../core/model/node-names';
import { PEER_COMMANDS, REPLICA_COMMANDS, SENTINEL_COMMANDS } from '../../../core/model/observed/evidence';
import { adviseRestart } from '../../../core/model/rules/restart-advice';
import { evidenceLine, idsOf, observation, wakeNodes } from '../../../core/model/rules/rule';
import { recentRefusals, refusalLine } from '../../../core/model/rules/server-records';
import { SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes } from '../../../core/model/topology';
import { defineRule, type Found, onNodesThat, quoteSome } from '../define-rule';
import { possibleLinks } from '../outlook/failover-readiness';
import { type MonitoringSentinel, opinionsIn } from '../sentinel/sentinel-views';

/** A command that a node does not accept from a replica or sentinel. */
interface Blocked {
  readonly node: NodeSnapshot;
  readonly command: string;
  /** The user who lacks the permission; undefined if the command is renamed. */
  readonly user?: string;
}

function deniedOn(node: NodeSnapshot, commands: readonly string[], user = 'default'): Blocked[] {
  const denied = node.evidence?.deniedCommands?.find((entry) => entry.user === user)?.commands ?? [];
  return commands.filter((command) => denied.includes(command)).map((command) => ({ node, command, user }));
}

const missingOn = (node: NodeSnapshot, commands: readonly string[]): Blocked[] =>
  commands
    .filter((command) => node.evidence?.missingCommands?.includes(command))
    .map((command) => ({ node, command }));

const isVote = (command: string): boolean => command === PEER_COMMANDS[1];

/** The users as which a sentinel may be logged in to a node; empty if that is unknown. */
export function usersOn(target: NodeSnapshot, { node, view }: MonitoringSentinel): readonly string[] {
  const file = node.evidence?.file;
  if (file) {
    const login =
      target.intended === 'sentinel'
        ? file.peerLogin
        : file.logins.find(({ name }) => name === view.masterName);
    return [login?.user ?? 'default'];
  }
  const connected = target.evidence?.sentinelUsers ?? [];
  if (connected.length > 0) return connected;
  // Nobody else has a reason to send these.
  const refused = recentRefusals(target).filter(
    ({ object }) => isVote(object) || object === '__sentinel__:hello',
  );
  return refused.flatMap(({ user }) => user ?? []);
}

/** What a sentinel sends to a node under its usual name. */
export function commandsFor(target: NodeSnapshot, { node, answer }: MonitoringSentinel): readonly string[] {
  if (target.intended === 'sentinel') return PEER_COMMANDS;
  const renamed = node.evidence?.file?.renamed ?? [];
  // This release starts every change of role with FAILOVER ABORT (valkey-io/valkey#2779).
  const aborts = answer.server.product === 'valkey' && answer.server.version === '9.0.0';
  return [...SENTINEL_COMMANDS, ...(aborts ? ['failover'] : [])].filter(
    (command) => !renamed.includes(command.split('|')[0] ?? ''),
  );
}

function blockedForSentinels(snapshot: TopologySnapshot): Blocked[] {
  return opinionsIn(snapshot).flatMap((sentinel) =>
    snapshot.nodes
      .filter((target) => target !== sentinel.node)
      .flatMap((target) => {
        const commands = commandsFor(target, sentinel);
        return [
          // Only its file shows whether a sentinel has been told the new names.
          ...(sentinel.node.evidence?.file ? missingOn(target, commands) : []),
          ...usersOn(target, sentinel).flatMap((user) => deniedOn(target, commands, user)),
        ];
      }),
  );
}

function blockedForReplicas(snapshot: TopologySnapshot): Blocked[] {
  if (snapshot.shape === 'replication') return [];
  return possibleLinks(snapshot).flatMap(({ replica: { evidence }, master }) =>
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
    const keepsMasterDown = wakeNodes(dataNodes(snapshot)) === undefined;
    return [
      needlesslyRenamed(snapshot),
      blockedMatch('renamed', blocked, keepsMasterDown),
      blockedMatch('denied', blocked, keepsMasterDown),
    ].flat();
  },
});

/** A server that knows a command by its own name knows it by no other. */
function needlesslyRenamed(snapshot: TopologySnapshot): Found | [] {
  const wrong = opinionsIn(snapshot).flatMap(({ node }) =>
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
  const [first] = wrong;
  if (!first) return [];
  const nodes = [...new Set(wrong.map(({ node }) => node))];
  return {
    about: 'sentinels',
    what: text(
      'The command {0} is renamed in the configuration of {1}, but not on {2}',
      first.name,
      someNames(nodes),
      first.server.name,
    ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: idsOf(nodes),
    evidence: quoteSome(wrong, ({ node, name }) =>
      observation(node, `has sentinel rename-command for ${name}`),
    ),
    remedy: text('Rename the same commands on all servers and sentinels, or on none.'),
  };
}

function blockedMatch(
  about: 'renamed' | 'denied',
  all: readonly Blocked[],
  keepsMasterDown: boolean,
): Found | [] {
  const blocked = all.filter(({ user }) => (user === undefined ? 'renamed' : 'denied') === about);
  if (blocked.length === 0) return [];
  const nodes = [...new Set(blocked.map(({ node }) => node))];
  const commands = [...new Set(blocked.map(({ command }) => command))];
  const users = [...new Set(blocked.flatMap(({ user }) => user ?? []))].join(', ');
  const listed = (names: readonly string[]): string =>
    [...new Set(names)].join(', ').replaceAll('|', ' ').toUpperCase();
  const usesChannel = commands.includes('publish') || commands.includes('subscribe');
  const hindersReplicas = REPLICA_COMMANDS.some((command) => commands.includes(command));
  const rules = [
    ...commands.map((command) => `+${command}`),
    ...(usesChannel ? ['&__sentinel__:hello'] : []),
  ];
  return {
    about,
    what:
      about === 'renamed'
        ? text(
            'A failover needs commands that are renamed or disabled on {0}: {1}',
            someNames(nodes),
            listed(commands),
          )
        : text(
            'A failover needs commands that the ACL of {0} does not permit: {1}',
            someNames(nodes),
            listed(commands),
          ),
    why: text(
      'Sentinels and replicas send these commands to monitor, promote or follow a node. One rejected command makes the whole step fail.',
    ),
    nodes: idsOf(nodes),
    evidence: quoteSome(nodes, (node) => {
      const own = listed(blocked.filter((b) => b.node === node).map(({ command }) => command));
      const recorded = recentRefusals(node).find(({ user, object }) =>
        blocked.some((one) => one.user === user && [one.command, one.command.split('|')[0]].includes(object)),
      );
      return [
        observation(node, about === 'renamed' ? `does not know ${own}` : `user ${users} may not run ${own}`),
        ...(recorded ? [refusalLine(node, recorded)] : []),
      ];
    }),
    remedy:
      about === 'renamed'
        ? text(
            'Remove the rename-command lines for these commands (REDIS_DISABLE_COMMANDS in Bitnami’s images), or tell the sentinels the new names.',
          )
        : nodes.every(({ intended }) => intended === 'sentinel')
          ? text('Give {0} these permissions on every sentinel: {1}', users, rules.join(' '))
          : text('Give {0} these permissions on every node: {1}', users, rules.join(' ')),
    explains: [
      keepsMasterDown && commands.some((command) => isVote(command) || command === 'slaveof') && 'no-master',
      (usesChannel || commands.includes('ping') || commands.includes('info')) && SENTINELS_WITHOUT_MASTER,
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
  find: onNodesThat(hasRenamedSentinel, (renamed) => ({
    about: 'sentinels',
    what: text('The command SENTINEL is renamed or disabled on {0}', someNames(renamed)),
    why: text(
      'Clients need this command to look up the master, and sentinels need it to ask each other for votes.',
    ),
    evidence: renamed.map((node) => evidenceLine(node, refusalOf(node))),
    remedy: adviseRestart(
      text('Remove “{0}” from the configuration of {1}.', 'rename-command SENTINEL', someNames(renamed)),
      renamed,
    ),
  })),
});
