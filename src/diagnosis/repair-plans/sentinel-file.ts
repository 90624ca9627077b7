import { isIpAddress } from '../../core/model/addresses/addresses';
import { GLOBAL_SENTINEL_SETTINGS } from '../../core/model/parse/sentinel';
import type { SentinelView } from '../../core/model/snapshot';

/** The state that a running sentinel has in memory but could not save. */
interface UnsavedSentinelState {
  readonly myId: string;
  readonly masterViews: readonly SentinelView[];
}

/**
 * Rewrites a sentinel's configuration file for its new location. If the file monitors exactly one master, settings for
 * any other name are changed to that one, because the server does not start with unknown names. It also adds what the
 * sentinel has learned but could not save: the current master, its epoch, and the sentinel's own id, by which the
 * others know it.
 */
export function rewriteSentinelFile(content: string, unsaved: UnsavedSentinelState | undefined): string {
  const lines = content.split(/\r?\n/);
  const monitoredNames = new Set(lines.flatMap((l) => masterNameIn(l, 'monitor') ?? []));
  const [soleMasterName] = monitoredNames.size === 1 ? monitoredNames : [];
  const views = new Map((unsaved?.masterViews ?? []).map((v) => [v.masterName, v]));
  const keptLines = lines
    .filter((l) => !(unsaved?.myId && /^\s*sentinel\s+myid\b/i.test(l)))
    .filter((l) => !views.has(masterNameIn(l, 'config-epoch') ?? ''))
    .map((l) => withMonitoredMasterName(l, monitoredNames, soleMasterName))
    .map((l) => withCurrentMaster(l, views));
  while (keptLines.at(-1)?.trim() === '') keptLines.pop();
  const idLines = unsaved?.myId ? [`sentinel myid ${unsaved.myId}`] : [];
  const epochLines = [...views.values()].map((v) => `sentinel config-epoch ${v.masterName} ${v.configEpoch}`);
  return [...idLines, ...keptLines, ...epochLines, ''].join('\n');
}

/** The master name in a line with the given setting. */
function masterNameIn(line: string, setting: string): string | undefined {
  const match = /^\s*sentinel\s+(\S+)\s+(\S+)/i.exec(line);
  return match?.[1]?.toLowerCase() === setting ? match[2] : undefined;
}

function withMonitoredMasterName(
  line: string,
  monitoredNames: ReadonlySet<string>,
  soleMasterName: string | undefined,
): string {
  const match = /^(\s*sentinel\s+)(\S+)(\s+)(\S+)(.*)$/i.exec(line);
  const [, prefix = '', setting = '', space = ' ', name = '', rest = ''] = match ?? [];
  if (
    !match ||
    soleMasterName === undefined ||
    GLOBAL_SENTINEL_SETTINGS.has(setting.toLowerCase()) ||
    monitoredNames.has(name)
  )
    return line;
  return `${prefix}${setting}${space}${soleMasterName}${rest}`;
}

function withCurrentMaster(line: string, views: ReadonlyMap<string, SentinelView>): string {
  const view = views.get(masterNameIn(line, 'monitor') ?? '');
  if (!view) return line;
  // Without a failover, a name still stands for the address that the sentinel has resolved it to.
  const [, , , host = ''] = line.trim().split(/\s+/);
  const keepsHostname =
    view.configEpoch === 0 && !isIpAddress(host) && host !== 'localhost' && isIpAddress(view.masterIp);
  return `sentinel monitor ${view.masterName} ${keepsHostname ? host : view.masterIp} ${view.masterPort} ${view.quorum}`;
}
