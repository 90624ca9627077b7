// The faults that make clients wait for a script.
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { FaultDefinition } from './fault-kind';
import { refuseUnlessCanRunScripts } from './requirements';

const scriptKilledRemark = (node: string): Text =>
  text(
    'The script on {0} ended before the drill ended it. Sentinels kill a long script after about 5 s. The old master then accepts writes until its clients have moved, and these writes are lost. To hold a fault for longer, freeze the node.',
    node,
  );

export const busyFault: FaultDefinition = {
  texts: {
    name: text('Keep it busy'),
    analogy: text(
      'Like KEYS on millions of keys: the server is busy with one command, and all other clients wait.',
    ),
    confirmationQuestion: (node, time) => text('Keep {0} busy for about {1}?', node, time),
    describeBeginStep: (node) => text('Running a long script on {0}', node),
    describeEndStep: (node) => text('Ending the script on {0}', node),
    describeInPastTense: (node) => text('{0} was busy', node),
  },
  assistantDescription: 'a long script runs, and everyone else waits.',
  manualEndAdvice: text('The script that blocks the node ends by itself within about a minute.'),
  silences: true,
  triggersSentinelFailover: true,
  endsByItself: 'afterPlannedTime',
  whyImpossible: refuseUnlessCanRunScripts,
  begin: (victim, _, { maxFaultMs, onEndedEarly }) =>
    victim.startScript(maxFaultMs, () => onEndedEarly(scriptKilledRemark)),
  checkEffect: (probe) => probe.checkUnresponsive(),
  async end(victim) {
    if (!victim.hasStopped) await victim.endScript();
  },
};

/** How long commands have to wait. */
const SLOW_SCRIPT_DURATION_MS = 500;

/**
 * Short scripts run all the time, and every command has to wait for one. Less processor time for the container would slow
 * the server down too, but engines cannot undo that completely: a quota of -1 remains, and once the container is
 * restarted, it overrides `docker update --cpus` (moby, getCPUResources).
 */
export const slowFault: FaultDefinition = {
  texts: {
    name: text('Slow it down'),
    analogy: text('Like an overloaded machine: every command has to wait, for up to half a second.'),
    confirmationQuestion: (node, time) => text('Slow down {0} for about {1}?', node, time),
    describeBeginStep: (node) => text('Slowing down {0}', node),
    describeEndStep: (node) => text('Restoring the CPU time of {0}', node),
    describeInPastTense: (node) => text('{0} was slow', node),
  },
  assistantDescription: 'every command has to wait, for up to half a second.',
  endsByItself: 'repeatedly',
  whyImpossible: refuseUnlessCanRunScripts,
  expectedRecovery: (node) =>
    observedRole(node) === 'master'
      ? {
          kind: 'none',
          expect: text(
            'Writes should be slow. No replica takes over, because {0} still responds.',
            node.name,
          ),
        }
      : undefined,
  checkEffect: (probe) => probe.checkSlowedBy(SLOW_SCRIPT_DURATION_MS),
  sustain: (victim) => victim.runScript(SLOW_SCRIPT_DURATION_MS),
};
