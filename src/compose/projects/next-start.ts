import { existsSync } from 'node:fs';
import type { Application } from '../../core/application';
import { existing, Failure, withCause } from '../../core/model/failure';
import type { NextStart } from '../../core/model/observed/next-start';
import type { Examination, Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { UnreadableFile } from '../read/limits';
import { projectsOnEngine } from './project-containers';

/**
 * What `docker compose down` and `up` would make of a topology; undefined unless Compose has started it. Changes
 * nothing. If that cannot be found out, the result says why.
 * @param repaired the findings that a repair has just removed
 * @param ignored the rules whose problems the user accepts
 */
export async function nextStartOf(
  { monitor, log, isTrusted }: Pick<Application, 'monitor' | 'log' | 'isTrusted'>,
  { topology, findings }: Examination,
  repaired: readonly Finding[] = [],
  ignored: readonly string[] = [],
): Promise<NextStart | undefined> {
  if (topology.origin !== 'discovered') return undefined;
  let files: readonly string[] = [];
  try {
    const engine = await monitor.connect();
    const found = await projectsOnEngine(engine, topology);
    files = found.projects.flatMap((project) => project.files);
    if (files.length === 0) return undefined;
    if (!engine.local)
      return unread(files, text('The engine is on another machine, and its Compose files may be too'));
    if (isTrusted?.() === false)
      return unread(files, text('Compose files are read only in a trusted workspace'));
    const absent = found.projects.find((one) => ![one.folder, ...one.files].some(existsSync));
    if (absent) return unread(files, notHere(found.startedIn.get(absent.name) ?? absent.folder));
    // Loaded on demand: with the YAML parser, it is a third of what `status` would load.
    const { readNextStart } = await import('./read-next-start');
    return await readNextStart({ engine, found, topology, log }, { findings, repaired, ignored });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const next = unread(files, withCause(error));
    return error instanceof UnreadableFile ? { ...next, obstaclePlace: error.place } : next;
  }
}

/**
 * Like `nextStartOf`, right after an operation has changed a topology's roles. It does not wait for the nodes to
 * settle.
 */
export async function nextStartAfter(
  app: Application,
  { id, origin }: TopologySnapshot,
): Promise<NextStart | undefined> {
  if (origin !== 'discovered') return undefined;
  try {
    await app.monitor.askAll(id);
    const findings = await app.diagnostics.examine(id);
    return await nextStartOf(app, { topology: existing(app.diagnostics.examined(id)), findings });
  } catch (error) {
    // The operation has succeeded all the same.
    if (!(error instanceof Failure)) throw error;
    return unread([], withCause(error));
  }
}

const notHere = (folder: string): Text =>
  text(
    'The project’s folder {0} is missing here. If Compose was run in WSL, in Windows or outside this container, run Topology Lab there too',
    folder,
  );

const unread = (files: readonly string[], obstacle: Text): NextStart => ({
  files,
  obstacle,
  isRead: false,
  patch: undefined,
  readNodeIds: [],
  outlook: [],
  problems: [],
  notChecked: [],
  edits: [],
});
