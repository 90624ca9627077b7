import { ALL_SLOTS, removing, restarting } from '../../core/model/health/effects';
import type { Effects, TopologySnapshot } from '../../core/model/snapshot';
import type { ApplyStep, SizeStep } from './apply-plan';

/** Nodes that are added show no symptoms until they have joined, which is an activity of its own. */
export function applying(topology: TopologySnapshot, steps: readonly (ApplyStep | SizeStep)[]): Effects {
  const has = (wanted: ApplyStep['kind'] | SizeStep['kind']): boolean =>
    steps.some(({ kind }) => kind === wanted);
  const leavers = steps.flatMap((step) => (step.kind === 'remove' ? step.nodes.map(({ id }) => id) : []));
  return {
    ...(leavers.length > 0 && removing(topology, leavers)),
    ...(has('restart') &&
      restarting(
        topology,
        topology.nodes.map(({ id }) => id),
      )),
    ...(has('moveSlots') && { slots: ALL_SLOTS }),
  };
}
