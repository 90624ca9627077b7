import {
  Disposable,
  type Extension,
  LanguageModelTextPart,
  type LanguageModelTool,
  LanguageModelToolResult,
  lm,
  MarkdownString,
} from 'vscode';
import type { AssistantTool } from '../../api/core/tool';
import type { ToolName } from '../../api/core/tool-inputs';
import { findSession, findTopology } from '../../core/monitor/lookup';
import type { ResolveConflict } from '../../diagnosis/repair/plans/repair-plan';
import type { Question } from '../../topologies/proposal';
import type { CommandContext } from './command-context';
import { errorSentence, localize } from './localize';
import { offerMcpServer } from './mcp-server';
import { escapeMarkdown } from './tree/topology-rows';

/**
 * The context for the engine that a tool's input refers to: the one it names, or the one that has the named topology.
 * @throws Failure if there is no such engine, or none is responding
 */
export async function contextForEngine(context: CommandContext, input: unknown): Promise<CommandContext> {
  const { sessions } = context;
  if (typeof input !== 'object' || input === null) return context;
  if ('engine' in input && typeof input.engine === 'string')
    return context.at(findSession(sessions, input.engine).id);
  if (!sessions.several || !('topology' in input) || typeof input.topology !== 'string') return context;
  // If no engine has the topology, the tool itself reports that.
  const found = await findTopology(sessions, input.topology);
  return found ? context.at(found.topology.id) : context;
}

/**
 * Offers the tools to the assistant of the editor, in the one way that it understands, so that none appears twice. Those
 * that change something ask the user first.
 */
export const offerTools = (
  context: CommandContext,
  { extensionPath, packageJSON }: Extension<unknown>,
): Disposable =>
  offerMcpServer(extensionPath) ?? registerTools(context, packageJSON.contributes.languageModelTools);

function registerTools(context: CommandContext, declared: readonly { name: string }[]): Disposable {
  // Editors that are derived from VS Code may lack this part of its API.
  if (typeof lm?.registerTool !== 'function') return new Disposable(() => {});
  const register = ({ name }: { name: string }): Disposable => {
    const tool = name.replace('redisTopology_', '') as ToolName;
    const load = async () => (await import('../deferred')).TOOLS[tool];
    return lm.registerTool(name, whenInvoked(context, load));
  };
  return Disposable.from(...declared.map(register));
}

/** Wraps a tool for VS Code; its code is loaded when an assistant first calls it. */
export function whenInvoked(
  context: CommandContext,
  load: () => Promise<AssistantTool>,
): LanguageModelTool<object> {
  return {
    prepareInvocation: ({ input }) =>
      inWords(async () => {
        const tool = await load();
        const question = tool.confirm && (await tool.confirm(await contextForEngine(context, input), input));
        return {
          invocationMessage: localize(tool.doing(input)),
          ...(question && {
            confirmationMessages: { title: localize(question.title), message: messageOf(question) },
          }),
        };
      }),
    invoke: ({ input }, token) =>
      inWords(async () => {
        const abort = new AbortController();
        const listening = token.onCancellationRequested(() => abort.abort());
        try {
          const tool = await load();
          const meant = await contextForEngine(context, input);
          const operation = { signal: abort.signal, step: () => {} };
          const said = await tool.act(meant, input, { operation, decide });
          return new LanguageModelToolResult([new LanguageModelTextPart(said)]);
        } finally {
          listening.dispose();
        }
      }),
  };
}

/** The confirmation: what the plan means, followed by what it does. */
function messageOf({ remarks, lines }: Question): MarkdownString {
  const message = new MarkdownString();
  for (const remark of remarks) message.appendMarkdown(`${escapeMarkdown(localize(remark))}\n\n`);
  return message.appendCodeblock(lines.map(localize).join('\n'));
}

const decide: ResolveConflict = async (conflict) => (await import('../deferred')).decideConflict(conflict);

/** Rethrows errors with the message that a user would see, for the assistant to read. */
async function inWords<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    throw new Error(errorSentence(error), { cause: error });
  }
}
