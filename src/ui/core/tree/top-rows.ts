import { env } from 'vscode';
import type { Backup } from '../../../core/model/backup';
import { type Failure, withCause } from '../../../core/model/failure';
import { formatBytes, formatCount } from '../../../core/model/format';
import { asShown } from '../../../core/model/health/shown-state';
import type { Level } from '../../../core/model/snapshot';
import type { EngineSession, EngineSessions, Session } from '../../../core/monitor/engine-sessions';
import type { Store } from '../../../core/monitor/store';
import { addressMonitorOf } from '../../../diagnosis/addresses/address-monitor';
import type { PodSurvey } from '../../../diagnosis/kubernetes/pod-survey';
import { totalBytes, totalKeys } from '../../../topologies/backup/backup-layout';
import { backupOrigin } from '../../../topologies/backup/one-shard';
import type { CommandId } from '../../command-ids';
import { failureSentence, localize, t } from '../localize';
import {
  escapeMarkdown,
  groupRow,
  healthWord,
  leafRow,
  markdownTable,
  type Row,
  topologyRow,
} from './topology-rows';

/** The top-level rows: the topologies or, if several engines are shown, the engines with their topologies below. */
export function topRows(sessions: EngineSessions): readonly Row[] {
  const addressed = watchedRows(sessions);
  if (!sessions.several) return onlyEngine(sessions, addressed);
  return [...sessions.all.map((session) => engineRow(sessions, session)), ...addressed];
}

/** The topologies that are watched by address, and a row for each namespace with its topologies below. */
function watchedRows(sessions: EngineSessions): readonly Row[] {
  const monitor = addressMonitorOf(sessions);
  if (!sessions.addresses || !monitor) return [];
  const rows = topologyRows(sessions, sessions.addresses);
  const below = (id: string): Row[] => rows.filter((row) => row.id.startsWith(`${id}@`));
  return [
    ...rows.filter(({ id }) => monitor.surveyOf(id)?.id === id),
    ...monitor.namespaces.map((survey) => namespaceRow(survey, below(survey.id))),
  ];
}

function namespaceRow({ id, name, entry, problem, podCount }: PodSurvey, topologies: readonly Row[]): Row {
  const empty = podCount === undefined ? t('not checked yet') : t('no Redis or Valkey pods');
  const usual = topologies.length === 0 ? empty : (entry.context ?? '');
  const description = problem ? localize(problem.what) : usual;
  return {
    id,
    view: {
      label: name,
      description,
      level: problem ? 'error' : undefined,
      icon: 'symbol-namespace',
      tooltip: () =>
        markdownTable(name, [
          [t('Kubernetes context'), entry.context],
          [t('State'), problem && failureSentence(problem)],
        ]),
      context: 'namespace dismissible',
      spoken: [name, t('Kubernetes namespace'), description].join(', '),
      open: true,
      container: true,
    },
    children: problem ? topologies.map(unknown) : topologies,
  };
}

/**
 * VS Code shows the welcome text only if there are no rows. Backups take its place while the engine is ready: if they
 * left with the last topology, they would seem lost.
 */
function onlyEngine(sessions: EngineSessions, addressed: readonly Row[]): readonly Row[] {
  const { engine, saved: backups } = sessions.main.monitor.store;
  const topologies = topologyRows(sessions, sessions.main);
  if (topologies.length === 0 && engine.kind !== 'ready') {
    if (addressed.length === 0 || engine.kind !== 'unavailable') return addressed;
    // Whoever only watches addresses may not have Docker at all.
    return [...addressed, engineLostRow(engine.name, engine.failure, 'off')];
  }
  const welcome = topologies.length === 0 && backups.length > 0 ? welcomeRows() : [];
  const rows = [...topologies, ...addressed, ...welcome, ...savedDataRows(sessions.main.id, backups)];
  return engine.kind === 'unavailable' ? [engineLostRow(engine.name, engine.failure), ...rows] : rows;
}

/** The buttons of the welcome text, for when backups have taken its place. */
const welcomeRows = (): Row[] => [
  commandRow('redisTopologyLab.createTopology', t('Create Topology…'), 'add'),
  commandRow('redisTopologyLab.startExercise', t('Start Exercise…'), 'mortar-board'),
];

const commandRow = (command: CommandId, title: string, icon: string): Row =>
  leafRow(`#${command}`, {
    label: title,
    icon,
    context: 'message',
    spoken: title,
    click: { command, title },
  });

function topologyRows(sessions: EngineSessions, session: Session): readonly Row[] {
  const rows = sessions
    .topologiesOf(session)
    .map((topology) => topologyRow(asShown(topology), session.diagnostics.of(topology.id)));
  return session.monitor.store.engine.kind === 'unavailable' ? rows.map(unknown) : rows;
}

/** Without its engine, a row keeps its place and says nothing about health, like its card in the dashboard. */
function unknown({ id, view, children }: Row): Row {
  const description = t('unknown');
  return {
    id,
    view: {
      ...view,
      ...(view.level && { level: 'off' }),
      description,
      tooltip: undefined,
      spoken: `${view.label}, ${description}`,
    },
    children: children.map(unknown),
  };
}

/** The row of an engine with its topologies below; if the engine is not responding, it says why. */
function engineRow(sessions: EngineSessions, session: EngineSession): Row {
  const { id, name, asked, monitor } = session;
  const { store, endpoint } = monitor;
  const status = store.engine;
  // Topologies and backups of an engine that is shown twice appear only under its first row.
  const doubled = sessions.topologiesOf(session).length < store.topologies.length;
  const topologies = topologyRows(sessions, session);
  const level =
    status.kind === 'unavailable' ? 'error' : status.kind === 'ready' ? undefined : ('pending' as const);
  const description = describe(store, doubled, topologies.length);
  const label = name || t('the current engine');
  return {
    id,
    view: {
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
      context: ['engine', ...(asked === undefined ? [] : ['hideable'])].join(' '),
      spoken: [label, ...(level ? [healthWord(level)] : []), description].join(', '),
      open: true,
      container: true,
    },
    children: [...topologies, ...(doubled ? [] : savedDataRows(id, store.saved))],
  };
}

function describe({ engine: status, listed }: Store, doubled: boolean, topologies: number): string {
  switch (status.kind) {
    case 'idle':
      return t('not connected yet');
    case 'connecting':
      return status.delay ? localize(status.delay) : t('connecting…');
    case 'unavailable':
      return localize(withCause(status.failure));
    case 'ready':
      if (doubled) return t('same engine as above');
      if (!listed) return t('looking for topologies…');
      if (topologies === 0) return t('no topologies yet');
      return topologies === 1 ? t('1 topology') : t('{0} topologies', topologies);
  }
}

/** Shown above the topologies while their engine is not responding, because their state may be stale. */
function engineLostRow(engineName: string, failure: Failure, level: Level = 'error'): Row {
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
function savedDataRows(sessionId: string, backups: readonly Backup[]): readonly Row[] {
  if (backups.length === 0) return [];
  const view = { label: t('Backups'), description: String(backups.length), icon: 'archive', context: 'kept' };
  const rows = backups.map((backup) => savedRow(sessionId, backup));
  return [groupRow(`${sessionId}#saved`, view, rows)];
}

function savedRow(sessionId: string, backup: Backup): Row {
  const source = localize(backupOrigin(backup));
  const keys = formatCount(totalKeys(backup));
  const description = backup.name === source ? t('{0} keys', keys) : t('of {0} · {1} keys', source, keys);
  const at = new Date(backup.at).toLocaleString(env.language, { dateStyle: 'medium', timeStyle: 'medium' });
  return leafRow(savedRowId(sessionId, backup.id), {
    label: backup.name,
    description,
    icon: 'database',
    tooltip: () =>
      markdownTable(backup.name, [
        [t('Topology'), source],
        [t('Saved'), at],
        [t('Server'), backup.server],
        [t('Size'), formatBytes(totalBytes(backup))],
      ]),
    context: 'saved',
    click: { command: 'redisTopologyLab.compareBackup', title: t('Compare with Backup…') },
    spoken: [backup.name, description, at].join(', '),
  });
}

export const savedRowId = (sessionId: string, savedId: string): string => `${sessionId}#saved/${savedId}`;

/** The backups that a command was invoked on: all selected rows, or the clicked one. */
export function backupIdsOf(args: readonly unknown[]): readonly string[] {
  const [on, selected] = args;
  const rows: readonly unknown[] = Array.isArray(selected) && selected.length > 0 ? selected : [on];
  return rows.flatMap((row) => (typeof row === 'string' ? (/#saved\/(.+)$/.exec(row)?.[1] ?? []) : []));
}
