import type { Application } from '../../core/application';
import type { ClientPlace } from '../../core/model/observed/client-access';
import { sourceCan } from '../../core/model/sources';
import type { Translate } from '../../core/model/text';
import { diagnosticsReport } from '../reports/diagnostics-report';
import type { Diagnosis } from './diagnose';

/** Everything that somebody who helps needs to know, as Markdown without secrets. */
export function reportOf(
  { monitor, version }: Application,
  { topology, findings, gaps, conditions, access }: Diagnosis,
  translate?: Translate,
  client?: ClientPlace,
): string {
  const { engine } = monitor.store;
  const namespace = topology.nodes.find(({ pod }) => pod)?.pod?.namespace;
  const on = !sourceCan(topology, 'containers')
    ? namespace
      ? `Kubernetes, namespace ${namespace}`
      : 'watched by address'
    : engine.kind === 'ready'
      ? `Docker ${engine.version} (${engine.name})`
      : '';
  const at = { now: monitor.now(), engine: on, extension: version, gaps, conditions, access, client };
  return diagnosticsReport(topology, findings, at, translate);
}
