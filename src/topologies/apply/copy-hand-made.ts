import { aclEntry, differingUsers } from '../../core/model/config/server-settings';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { dataMasters } from '../backup/data-masters';
import { REWRITE } from '../failover/failover-plan';
import { explained } from '../nodes/node-handle';
import { applySettings, readSettings } from '../nodes/server-settings';
import { describedSettings, handMadeSettings } from '../servers/hand-made';
import { OVERRIDDEN } from '../servers/trial-server';
import { isDataNode } from './rolling-restart/restart-plan';
import { changedDirectives, FIELD_OF_DIRECTIVE } from './settings';

/** What only the masters of a topology have, and not its description. Contains passwords. */
export interface HandMade {
  readonly config: ReadonlyMap<string, string>;
  readonly users: ReadonlyMap<string, readonly string[]>;
  /** Names of the settings and users that a copy does not get. */
  readonly left: readonly string[];
  /** Our own users whose rules are not the standard ones: they were changed, or written for another version. */
  readonly otherRules: readonly string[];
}

/** These depend on the shape, size or login of a topology, so they could cost a copy its data, or lock us out of it. */
const NOT_FOR_COPIES =
  /^(requirepass|min-(replicas|slaves)-|tls-|cluster-(announce|preferred)|(replica|slave)-announce)/;

/**
 * Reads what was set by hand on the masters, for a copy. Changes nothing.
 * @param wanted the spec of the copy, whose own changes take precedence
 * @throws Failure, Cancelled
 */
export async function readHandMade(
  monitor: NodeControl,
  sourceId: string,
  wanted: Spec,
  signal: AbortSignal,
): Promise<HandMade> {
  const { topology, masters } = await dataMasters(monitor, sourceId);
  const { spec } = topology;
  const config = new Map<string, string>();
  const users = new Map<string, readonly string[]>();
  const left = new Set<string>();
  const otherRules = new Set<string>();
  if (!spec || !masters[0]) return { config, users, left: [], otherRules: [] };
  const requested = changedDirectives(spec, wanted);
  try {
    const described = await describedSettings(monitor, topology, spec, masters[0], signal);
    for (const { id } of masters) {
      const running = await readSettings(await monitor.connectionTo(id));
      for (const name of handMadeSettings(running, described)) {
        const value = running.config?.get(name) ?? '';
        const isDescribed =
          OVERRIDDEN.includes(name) && spec.extraConfig.some((line) => line.startsWith(name));
        if (requested.includes(name) || isDescribed) continue;
        if (
          FIELD_OF_DIRECTIVE.has(name) ||
          NOT_FOR_COPIES.test(name) ||
          (config.get(name) ?? value) !== value
        )
          left.add(name);
        else config.set(name, value);
      }
      for (const name of differingUsers(running, described)) {
        const rules = running.users?.get(name);
        if (rules && !described.users?.has(name)) users.set(name, rules);
        else if (rules && spec.auth === 'users') otherRules.add(name);
        else left.add(aclEntry(name));
      }
    }
  } catch (error) {
    throw explained(text('The settings of {0} could not be read', topology.name), error);
  }
  for (const name of left) config.delete(name);
  return { config, users, left: [...left], otherRules: [...otherRules] };
}

/**
 * Gives all data nodes of a copy what was set by hand on its source.
 * @returns remarks on what they have got, and what not
 * @throws Failure
 */
export async function copyHandMade(
  monitor: ServerAccess,
  source: TopologySnapshot,
  copy: TopologySnapshot,
  handMade: HandMade,
  operation: OperationContext,
): Promise<Text[]> {
  const names = [...handMade.config.keys(), ...[...handMade.users.keys()].map(aclEntry)];
  const left = new Set(handMade.left);
  try {
    for (const node of names.length > 0 ? copy.nodes.filter(isDataNode) : []) {
      operation.step(text('Changing the settings of {0}', node.name));
      const connection = await monitor.connectionTo(node.id);
      const present = await readSettings(connection);
      const own = present.users ?? new Map();
      // If both topologies have an ACL user of the same name, the copy keeps its own definition, on which it depends.
      const users = new Map([...handMade.users, ...own]);
      const { changed } = await applySettings(connection, { config: handMade.config, users });
      for (const name of names)
        if (
          !changed.includes(name) &&
          !(present.config?.has(name) && present.config.get(name) === handMade.config.get(name))
        )
          left.add(name);
      await connection.run(REWRITE, timeLimits.stalledReply);
    }
  } catch (error) {
    throw explained(text('The settings of {0} could not be copied', source.name), error);
  }
  const copied = names.filter((name) => !left.has(name)).join(', ');
  const { name } = source;
  return [
    copied &&
      text('Settings and users that were changed manually on {0} were copied too: {1}.', name, copied),
    left.size > 0 && text('These manual changes on {0} were not copied: {1}.', name, [...left].join(', ')),
    handMade.otherRules.length > 0 &&
      copy.spec?.auth === 'users' &&
      text(
        'In the copy, these users have the standard ACL rules and not those that they have on {0}: {1}.',
        name,
        handMade.otherRules.join(', '),
      ),
  ].flatMap((remark) => remark || []);
}
