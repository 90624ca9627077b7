import { env } from 'vscode';
import type { Backup } from '../../../core/model/backup';
import { describeWithCause, type Failure } from '../../../core/model/failure';
import { formatBytes, formatCount } from '../../../core/model/format';
import { toDisplaySnapshot } from '../../../core/model/health/shown-state';
import type { HealthLevel } from '../../../core/model/snapshot';
import type { TopologyStore } from '../../../core/monitor/store';
import type {
  EngineSession,
  EngineSessions,
  MonitoringSession,
} from '../../../core/sessions/engine-sessions';
import type { NamespacePodPoller } from '../../../diagnosis/kubernetes/pod-survey';
import { addressMonitorOf } from '../../../diagnosis/watch/address-monitor';
import { totalBackupBytes, totalBackupKeys } from '../../../topologies/backup/backup-layout';
import { shortBackupName } from '../../../topologies/backup/short-backup-name';
import { describeBackupOrigin } from '../../../topologies/backup/single-shard-backup';
import type { CommandId } from '../../command-ids';
import { failureSentence, localize, t } from '../localize';
import { rowsInCommandArgs } from './selection';
import {
  escapeMarkdown,
  groupRow,
  healthLevelLabel,
  leafRow,
  markdownTable,
  type TreeRow,
  topologyRow,
} from './topology-rows';

/** The top-level rows: the topologies or, if several engines are shown, the engines with their topologies below. */
export function buildTopLevelRows(sessions: EngineSessions): readonly TreeRow[] {
  const addressRows = addressAndNamespaceRows(sessions);
  if (!sessions.hasSeveralEngines) return singleEngineRows(sessions, addressRows);
  return [...sessions.all.map((session) => engineRow(sessions, session)), ...addressRows];
}

/** The topologies that are watched by address, and a row for each namespace with its topologies below. */
function addressAndNamespaceRows(sessions: EngineSessions): readonly TreeRow[] {
  const monitor = addressMonitorOf(sessions);
  if (!sessions.watchedAddressSession || !monitor) return [];
  const rows = topologyRows(sessions, sessions.watchedAddressSession);
  const rowsOfNamespace = (id: string): TreeRow[] => rows.filter((row) => row.id.startsWith(`${id}@`));
  return [
    ...rows.filter(({ id }) => monitor.pollerOf(id)?.id === id),
    ...monitor.podPollers.map((survey) => namespaceRow(survey, rowsOfNamespace(survey.id))),
  ];
}

function namespaceRow(
  { id, name, entry, listError, podCount }: NamespacePodPoller,
  childRows: readonly TreeRow[],
): TreeRow {
  const emptyDescription = podCount === undefined ? t('not checked yet') : t('no Redis or Valkey pods');
  const defaultDescription = childRows.length === 0 ? emptyDescription : (entry.context ?? '');
  const description = listError ? localize(listError.what) : defaultDescription;
  return {
    id,
    appearance: {
      label: name,
      description,
      level: listError ? 'error' : undefined,
      icon: 'symbol-namespace',
      tooltip: () =>
        markdownTable(name, [
          [t('Kubernetes context'), entry.context],
          [t('State'), listError && failureSentence(listError)],
        ]),
      context: 'namespace dismissible',
      spoken: [name, t('Kubernetes namespace'), description].join(', '),
      open: true,
    },
    children: listError ? childRows.map(withUnknownState) : childRows,
  };
}

/**
 * VS Code shows the welcome text only if there are no rows. Backups take its place while the engine is ready: if they
 * left with the last topology, they would seem lost.
 */
function singleEngineRows(sessions: EngineSessions, addressRows: readonly TreeRow[]): readonly TreeRow[] {
  const { engineStatus: engine, backups } = sessions.main.monitor.store;
  const topologies = topologyRows(sessions, sessions.main);
  if (topologies.length === 0 && engine.kind !== 'ready') {
    if (addressRows.length === 0 || engine.kind !== 'unavailable') return addressRows;
    // Whoever only watches addresses may not have Docker at all.
    return [...addressRows, engineUnavailableRow(engine.name, engine.failure, 'off')];
  }
  const welcomeButtonRows = topologies.length === 0 && backups.length > 0 ? welcomeRows() : [];
  const rows = [
    ...topologies,
    ...addressRows,
    ...welcomeButtonRows,
    ...backupGroupRows(sessions.main.id, backups),
  ];
  return engine.kind === 'unavailable' ? [engineUnavailableRow(engine.name, engine.failure), ...rows] : rows;
}

/** The buttons of the welcome text, for when backups have taken its place. */
const welcomeRows = (): TreeRow[] => [
  commandRow('redisTopologyLab.createTopology', t('Create Topology…'), 'add'),
  commandRow('redisTopologyLab.startExercise', t('Start Exercise…'), 'mortar-board'),
];

const commandRow = (command: CommandId, title: string, icon: string): TreeRow =>
  leafRow(`#${command}`, {
    label: title,
    icon,
    context: 'message',
    spoken: title,
    click: { command, title },
  });

function topologyRows(sessions: EngineSessions, session: MonitoringSession): readonly TreeRow[] {
  const rows = sessions
    .topologiesOf(session)
    .map((topology) => topologyRow(toDisplaySnapshot(topology), session.diagnostics.findingsOf(topology.id)));
  return session.monitor.store.engineStatus.kind === 'unavailable' ? rows.map(withUnknownState) : rows;
}

/** Without its engine, a row keeps its place and says nothing about health, like its card in the dashboard. */
function withUnknownState(row: TreeRow): TreeRow {
  const { appearance: view, children } = row;
  const description = t('unknown');
  return {
    ...row,
    appearance: {
      ...view,
      ...(view.level && { level: 'off' }),
      description,
      tooltip: undefined,
      spoken: `${view.label}, ${description}`,
    },
    children: children.map(withUnknownState),
  };
}

/** The row of an engine with its topologies below; if the engine is not responding, it says why. */
function engineRow(sessions: EngineSessions, session: EngineSession): TreeRow {
  const { id, name, requestedEngine, monitor } = session;
  const { store, endpoint } = monitor;
  const status = store.engineStatus;
  // Topologies and backups of an engine that is shown twice appear only under its first row.
  const isDuplicate = sessions.topologiesOf(session).length < store.topologies.length;
  const topologies = topologyRows(sessions, session);
  const level =
    status.kind === 'unavailable' ? 'error' : status.kind === 'ready' ? undefined : ('pending' as const);
  const description = describeEngineStatus(store, isDuplicate, topologies.length);
  const label = name || t('the current engine');
  return {
    id,
    appearance: {
      label,
      description,
      level,
      icon: 'server',
      tooltip: () =>
        status.kind === 'unavailable'
          ? escapeMarkdown(failureSentence(status.failure))
          : markdownTable(label, [
              [t('Address'), endpoint?.host],
              [t('Version'), status.kind === 'ready' ? status.version : undefined],
            ]),
      context: ['engine', ...(requestedEngine === undefined ? [] : ['hideable'])].join(' '),
      spoken: [label, ...(level ? [healthLevelLabel(level)] : []), description].join(', '),
      open: true,
    },
    children: [...topologies, ...(isDuplicate ? [] : backupGroupRows(id, store.backups))],
  };
}

function describeEngineStatus(
  { engineStatus: status, hasBeenListed: listed }: TopologyStore,
  isDuplicate: boolean,
  topologyCount: number,
): string {
  switch (status.kind) {
    case 'idle':
      return t('not connected yet');
    case 'connecting':
      return status.delayReason ? localize(status.delayReason) : t('connecting…');
    case 'unavailable':
      return localize(describeWithCause(status.failure));
    case 'ready':
      if (isDuplicate) return t('same engine as above');
      if (!listed) return t('looking for topologies…');
      if (topologyCount === 0) return t('no topologies yet');
      return topologyCount === 1 ? t('1 topology') : t('{0} topologies', topologyCount);
  }
}

/** Shown above the topologies while their engine is not responding, because their state may be stale. */
function engineUnavailableRow(engineName: string, failure: Failure, level: HealthLevel = 'error'): TreeRow {
  const description = localize(failure.what);
  return leafRow('#engine', {
    label: t('{0} is not responding', engineName),
    description,
    level,
    tooltip: () => escapeMarkdown(failureSentence(failure)),
    context: 'message',
    spoken: description,
  });
}

/** The backups on an engine, in a group that is initially collapsed; no row if there are none. */
function backupGroupRows(sessionId: string, backups: readonly Backup[]): readonly TreeRow[] {
  if (backups.length === 0) return [];
  const view = { label: t('Backups'), description: String(backups.length), icon: 'archive', context: 'kept' };
  const rows = backups.map((backup) => backupRow(sessionId, backup));
  return [groupRow(`${sessionId}#saved`, view, rows)];
}

function backupRow(sessionId: string, backup: Backup): TreeRow {
  const source = localize(describeBackupOrigin(backup));
  const keyCount = formatCount(totalBackupKeys(backup));
  const description =
    backup.name === source ? t('{0} keys', keyCount) : t('of {0} · {1} keys', source, keyCount);
  const savedAt = new Date(backup.at).toLocaleString(env.language, {
    dateStyle: 'medium',
    timeStyle: 'medium',
  });
  return leafRow(backupRowId(sessionId, backup.id), {
    label: shortBackupName(backup),
    description,
    icon: 'database',
    tooltip: () =>
      markdownTable(backup.name, [
        [t('Topology'), source],
        [t('Saved'), savedAt],
        [t('Server'), backup.server],
        [t('Size'), formatBytes(totalBackupBytes(backup))],
      ]),
    context: 'saved',
    click: { command: 'redisTopologyLab.compareBackup', title: t('Compare with Backup…') },
    spoken: [backup.name, description, savedAt].join(', '),
  });
}

export const backupRowId = (sessionId: string, backupId: string): string => `${sessionId}#saved/${backupId}`;

/** The backups among {@link rowsInCommandArgs}. */
export const backupIdsInCommandArgs = (args: readonly unknown[]): readonly string[] =>
  rowsInCommandArgs(args).flatMap((row) => /#saved\/(.+)$/.exec(row)?.[1] ?? []);
