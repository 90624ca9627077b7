import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { FaultKind } from './fault-kind';
import { needsScripts } from './requirements';

/** How long commands have to wait. ms */
const SLOW_MS = 500;

/**
 * Short scripts run all the time, and every command has to wait for one. Less processor time for the container would slow
 * the server down too, but engines cannot undo that completely: a quota of -1 remains, and once the container is
 * restarted, it overrides `docker update --cpus` (moby, getCPUResources).
 */
export const slow: FaultKind = {
  words: {
    name: text('Slow it down'),
    like: text('Like an overloaded machine: every command has to wait, for up to half a second.'),
    ask: (node, time) => text('Slow down {0} for about {1}?', node, time),
    begin: (node) => text('Slowing down {0}', node),
    end: (node) => text('Restoring the CPU time of {0}', node),
    done: (node) => text('{0} was slow', node),
  },
  meaning: 'every command has to wait, for up to half a second.',
  endsByItself: 'repeatedly',
  whyNot: needsScripts,
  recovery: (node) =>
    observedRole(node) === 'master'
      ? {
          kind: 'none',
          expect: text(
            'Writes should be slow. No replica takes over, because {0} still responds.',
            node.name,
          ),
        }
      : undefined,
  shows: (probe) => probe.isSlowedBy(SLOW_MS),
  keepUp: (victim) => victim.runScript(SLOW_MS),
};
