/** Carries what CONFIG SET has changed on a topology's servers into its spec. */

import { sets } from '../../core/model/config/directives';
import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import {
  differingSettings,
  isIdentitySetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import { Cancelled, errorMessage } from '../../core/model/failure';
import { configWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { specProblems } from '../../core/model/validate-spec';
import type { NodeControl } from '../../core/monitor/roles';
import { readSettings } from '../nodes/server-settings';
import { settleAll } from '../nodes/wait';
import { describedSettings } from '../servers/hand-made';

export interface ExportedSpec {
  readonly spec: Spec;
  /** What it leaves out. They name settings, never values. */
  readonly remarks: readonly Text[];
}

/** They follow from the field `clients`, which is observed by itself. */
const ANNOUNCING = ['cluster-announce-hostname', 'cluster-preferred-endpoint-type'];

/**
 * @param fresh the settings of a server that was just started from the spec
 * @param running those of the data nodes that respond
 */
function withRunningSettings(
  original: Spec,
  fresh: ServerSettings,
  running: readonly ServerSettings[],
): ExportedSpec {
  const changed = new Set(running.flatMap((node) => differingSettings(fresh, node)));
  const differing: string[] = [];
  const unstorable: string[] = [];
  let spec = original;
  for (const name of [...changed].sort()) {
    if (isIdentitySetting(name) || ANNOUNCING.includes(name)) continue;
    const [value = '', ...others] = new Set(running.map(({ config }) => config?.get(name)));
    const next = withSetting(spec, name, value, running[0]?.config?.get('save') ?? '');
    if (others.length > 0) differing.push(name);
    else if (errorsIn(next) > errorsIn(spec)) unstorable.push(name);
    else spec = next;
  }
  const remarks = [
    differing.length > 0 && text('Not included: {0}. The nodes have different values.', differing.join(', ')),
    unstorable.length > 0 &&
      text(
        'Not included: {0}. Such a setting is secret, or cannot be stored with a topology.',
        unstorable.join(', '),
      ),
  ];
  return { spec, remarks: remarks.filter((remark) => remark !== false) };
}

const errorsIn = (spec: Spec): number =>
  specProblems(spec, []).filter(({ severity }) => severity === 'error').length;

const MB = 2 ** 20;

/** Uses the setting's own field, if it has one. @param save the nodes' value of that setting */
function withSetting(spec: Spec, name: string, value: string, save: string): Spec {
  const without = (...names: string[]): string[] => spec.extraConfig.filter((line) => !sets(line, names));
  if (name === 'cluster-node-timeout' && spec.shape === 'cluster')
    return { ...spec, nodeTimeoutMs: Number(value) };
  if (name === 'maxmemory') {
    const { maxmemoryMb: _, ...unlimited } = { ...spec, extraConfig: without(name) };
    const mb = Number(value) / MB;
    if (Number.isInteger(mb)) return mb === 0 ? unlimited : { ...unlimited, maxmemoryMb: mb };
    return { ...unlimited, extraConfig: [...without(name), `${name} ${value}`] };
  }
  if (name === 'appendonly') {
    const persistence = value === 'yes' ? 'aof' : save === '' ? 'none' : 'rdb';
    // The field sets `save` too.
    const kept = save === '' ? [] : linesFor('save', save);
    return { ...spec, persistence, extraConfig: [...without(name, 'save'), ...kept] };
  }
  return { ...spec, extraConfig: [...without(name), ...linesFor(name, value)] };
}

/** Older servers take only one group of these on a line. */
function linesFor(name: string, value: string): string[] {
  const groups = (pattern: RegExp): string[] => (value.match(pattern) ?? []).map((one) => `${name} ${one}`);
  // Lines of `save` add up.
  if (name === 'save') return ['save ""', ...groups(/\d+ \d+/g)];
  if (name === 'client-output-buffer-limit') return groups(/[a-z]+( \d+){3}/g);
  const isList = value !== '' && KNOWN_SETTINGS.get(name)?.counts.some((count) => count > 1);
  return [`${name} ${isList ? value : configWord(value)}`];
}

/**
 * A spec with the settings that CONFIG SET has changed on all data nodes that respond. If they cannot be read, it stays as
 * it is, with a remark.
 * @throws Cancelled
 */
export async function runningSpec(
  monitor: NodeControl,
  topology: TopologySnapshot,
  spec: Spec,
  signal: AbortSignal,
): Promise<ExportedSpec> {
  const unread = (why: Text | string): ExportedSpec => ({
    spec,
    remarks: [
      text('Settings that were changed on the servers of {0} are not included: {1}', topology.name, why),
    ],
  });
  const nodes = topology.nodes.filter(({ answer }) => answer.kind === 'data');
  const [first] = nodes;
  if (!topology.spec) return unread(text('it was created elsewhere'));
  // Its nodes may still have the settings for forming it.
  if (topology.state !== 'complete') return unread(text('it is not complete'));
  if (!first) return unread(text('no data node is responding'));
  // Operations change settings for a while.
  if (topology.activities?.some(({ endedAt }) => endedAt === undefined))
    return unread(text('an operation is running'));
  try {
    const running = await settleAll(
      nodes.map(async ({ id }) => readSettings(await monitor.connectionTo(id))),
    );
    if (running.some(({ config }) => !config)) return unread(text('a node refuses CONFIG GET'));
    const fresh = await describedSettings(monitor, topology, spec, first, signal, { withLogLevel: true });
    return withRunningSettings(spec, fresh, running);
  } catch (error) {
    if (error instanceof Cancelled) throw error;
    return unread(errorMessage(error));
  }
}
