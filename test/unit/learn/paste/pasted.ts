import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { INITIAL_PASTE_PROGRESS, type PasteContext } from '../../../../src/learn/paste/paste-context';
import { planPaste } from '../../../../src/learn/paste/plan-paste';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { LIST, withSentinels } from '../console/surroundings';

/** The console is on n2. */
export function plan(text: string, topology: TopologySnapshot, change: Partial<PasteContext> = {}) {
  const setting = {
    topology,
    consoleNode: requireTopologyExists(topology.nodes[2]),
    commandList: LIST,
    chosenNodeNames: {},
    rememberedNodeNames: {},
    progress: INITIAL_PASTE_PROGRESS,
    ...change,
  };
  return planPaste(parsePastedText(text, setting.commandList), setting);
}

/** One for each command and node. */
export const rows = (
  text: string,
  topology = withSentinels(),
  change: Partial<PasteContext> = {},
): string[] =>
  plan(text, topology, change).commands.flatMap(
    ({ nodes, line, whyCannotRun: obstacle, reasonToSkip: caution }) => {
      const why = caution ?? obstacle;
      const names = nodes.length > 0 ? nodes.map(({ name }) => name) : ['?'];
      return names.map((name) => `${name}> ${line}${why ? ` (${render(why)})` : ''}`);
    },
  );

export const reasons = (text: string): string[] =>
  parsePastedText(text, LIST).skippedLines.map(({ why }) => why);
