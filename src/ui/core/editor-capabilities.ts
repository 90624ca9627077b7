import { type TopologyCapability, topologyCapabilities } from '../../core/model/capabilities';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type ExerciseCapability, exerciseCapabilities } from '../../learn/exercises/capabilities';

export type EditorCapability = TopologyCapability | ExerciseCapability;

/** What the editor's menus and pickers offer for a topology. */
export const editorCapabilities = (topology: TopologySnapshot): readonly EditorCapability[] => [
  ...topologyCapabilities(topology),
  ...exerciseCapabilities(topology),
];
