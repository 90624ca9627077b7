/** Carries what CONFIG SET has changed on a topology's servers into its spec. */

import { setsDirective } from '../../core/model/config/directives';
import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import {
  differingSettingNames,
  isIdentitySetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import { Cancelled, errorMessage } from '../../core/model/failure';
import { quoteConfigArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { specProblems } from '../../core/model/validate-spec';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readServerSettings } from '../nodes/server-settings';
import { awaitAllThenThrow } from '../nodes/wait';
import { readSettingsOfFreshServer } from '../servers/manual-changes';

export interface ExportedSpec {
  readonly spec: Spec;
  /** Remarks on what the spec leaves out. They name settings, never values. */
  readonly remarks: readonly Text[];
}

/** These settings follow from the field `clients`, which is observed separately. */
const ANNOUNCE_SETTINGS = ['cluster-announce-hostname', 'cluster-preferred-endpoint-type'];

/**
 * @param freshSettings the settings of a server that was just started from the spec
 * @param runningSettings the settings of the data nodes that respond
 */
function withRunningSettings(
  originalSpec: Spec,
  freshSettings: ServerSettings,
  runningSettings: readonly ServerSettings[],
): ExportedSpec {
  const changedNames = new Set(runningSettings.flatMap((node) => differingSettingNames(freshSettings, node)));
  const differingNames: string[] = [];
  const unstorableNames: string[] = [];
  let spec = originalSpec;
  for (const name of [...changedNames].sort()) {
    if (isIdentitySetting(name) || ANNOUNCE_SETTINGS.includes(name)) continue;
    const [value = '', ...otherValues] = new Set(runningSettings.map(({ config }) => config?.get(name)));
    const nextSpec = withSetting(spec, name, value, runningSettings[0]?.config?.get('save') ?? '');
    if (otherValues.length > 0) differingNames.push(name);
    else if (countSpecErrors(nextSpec) > countSpecErrors(spec)) unstorableNames.push(name);
    else spec = nextSpec;
  }
  const remarks = [
    differingNames.length > 0 &&
      text('Not included: {0}. The nodes have different values.', differingNames.join(', ')),
    unstorableNames.length > 0 &&
      text(
        'Not included: {0}. Such a setting is secret, or cannot be stored with a topology.',
        unstorableNames.join(', '),
      ),
  ];
  return { spec, remarks: remarks.filter((remark) => remark !== false) };
}

const countSpecErrors = (spec: Spec): number =>
  specProblems(spec, []).filter(({ severity }) => severity === 'error').length;

const BYTES_PER_MB = 2 ** 20;

/** Uses the setting's own field, if it has one. @param saveValue the nodes' value of that setting */
function withSetting(spec: Spec, name: string, value: string, saveValue: string): Spec {
  const extraConfigWithout = (...names: string[]): string[] =>
    spec.extraConfig.filter((line) => !setsDirective(line, names));
  if (name === 'cluster-node-timeout' && spec.shape === 'cluster')
    return { ...spec, nodeTimeoutMs: Number(value) };
  if (name === 'maxmemory') {
    const { maxmemoryMb: _, ...unlimited } = { ...spec, extraConfig: extraConfigWithout(name) };
    const mb = Number(value) / BYTES_PER_MB;
    if (Number.isInteger(mb)) return mb === 0 ? unlimited : { ...unlimited, maxmemoryMb: mb };
    return { ...unlimited, extraConfig: [...extraConfigWithout(name), `${name} ${value}`] };
  }
  if (name === 'appendonly') {
    const persistence = value === 'yes' ? 'aof' : saveValue === '' ? 'none' : 'rdb';
    // The field sets `save` too.
    const saveLines = saveValue === '' ? [] : configLinesFor('save', saveValue);
    return { ...spec, persistence, extraConfig: [...extraConfigWithout(name, 'save'), ...saveLines] };
  }
  return { ...spec, extraConfig: [...extraConfigWithout(name), ...configLinesFor(name, value)] };
}

/** Older servers take only one group of values per line of `save` or `client-output-buffer-limit`. */
function configLinesFor(name: string, value: string): string[] {
  const linePerValueGroup = (pattern: RegExp): string[] =>
    (value.match(pattern) ?? []).map((one) => `${name} ${one}`);
  // Lines of `save` add up.
  if (name === 'save') return ['save ""', ...linePerValueGroup(/\d+ \d+/g)];
  if (name === 'client-output-buffer-limit') return linePerValueGroup(/[a-z]+( \d+){3}/g);
  const isList = value !== '' && KNOWN_SETTINGS.get(name)?.valueCounts.some((count) => count > 1);
  return [`${name} ${isList ? value : quoteConfigArg(value)}`];
}

/**
 * A spec with the settings that CONFIG SET has changed on all data nodes that respond. If they cannot be read, it stays as
 * it is, with a remark.
 * @throws Cancelled
 */
export async function readRunningSpec(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  spec: Spec,
  signal: AbortSignal,
): Promise<ExportedSpec> {
  const withoutRunningSettings = (why: Text | string): ExportedSpec => ({
    spec,
    remarks: [
      text('Settings that were changed on the servers of {0} are not included: {1}', topology.name, why),
    ],
  });
  const nodes = topology.nodes.filter(({ pollResult }) => pollResult.kind === 'data');
  const [firstNode] = nodes;
  if (!topology.spec) return withoutRunningSettings(text('it was created elsewhere'));
  // The nodes may still have the settings for forming the topology.
  if (topology.state !== 'complete') return withoutRunningSettings(text('it is not complete'));
  if (!firstNode) return withoutRunningSettings(text('no data node is responding'));
  // Operations change settings for a while.
  if (topology.runningOperations?.some(({ endedAt }) => endedAt === undefined))
    return withoutRunningSettings(text('an operation is running'));
  try {
    const runningSettings = await awaitAllThenThrow(
      nodes.map(async ({ id }) => readServerSettings(await monitor.connectionTo(id))),
    );
    if (runningSettings.some(({ config }) => !config))
      return withoutRunningSettings(text('a node refuses CONFIG GET'));
    const freshSettings = await readSettingsOfFreshServer(monitor, topology, spec, firstNode, signal, {
      withLogLevel: true,
    });
    return withRunningSettings(spec, freshSettings, runningSettings);
  } catch (error) {
    if (error instanceof Cancelled) throw error;
    return withoutRunningSettings(errorMessage(error));
  }
}
