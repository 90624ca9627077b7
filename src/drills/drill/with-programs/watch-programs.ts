import type { TopologySnapshot } from '../../../core/model/snapshot';
import type { ServerAccess } from '../../../core/monitor/roles';
import { directClientNames } from '../../programs/direct-clients';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import { readKeyState } from '../../programs/key-state';
import type { DrillPlan } from '../plan-drill';
import { DrillPrograms, type DrillTimes } from './drill-programs';
import { type DrilledEndpoint, EndpointPrograms, ForwardedPrograms } from './forwarded-programs';
import { SampledPrograms } from './sampled-programs';

/** What a drill is told about the user's programs, beyond what the nodes say. */
export type DrilledPrograms =
  | DrilledEndpoint
  | {
      /** What passes the forwarders of the nodes, if there are any. */
      readonly traffic?: TrafficLog | undefined;
      /** Aborted when the program has exited, so that there is nothing to wait for. */
      readonly exited?: AbortSignal;
    };

/** Judges programs by their traffic if it passes through us, and samples all others. */
export function watchDrilledPrograms(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  plan: DrillPlan,
  through: DrilledPrograms = {},
  { deadline, watchMs }: DrillTimes = {},
): DrillPrograms {
  const options = { deadline, watchMs, exited: through.exited };
  const traffic = 'endpoint' in through ? through.endpoint.traffic : through.traffic;
  if (!traffic) return new DrillPrograms(new SampledPrograms(monitor, topology, plan), plan, options);
  const forwarded =
    'endpoint' in through
      ? new EndpointPrograms(through, plan)
      : new ForwardedPrograms(traffic, 'forwarder', plan, (place) =>
          readKeyState(monitor, topology.id, place),
        );
  const findOthers = async (): Promise<SampledPrograms | undefined> => {
    const names = await directClientNames(monitor, topology, traffic);
    return names.size > 0 ? new SampledPrograms(monitor, topology, plan, names) : undefined;
  };
  return new DrillPrograms(forwarded, plan, { ...options, findOthers });
}
