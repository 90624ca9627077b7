import {
  Disposable,
  type Extension,
  LanguageModelTextPart,
  type LanguageModelTool,
  LanguageModelToolResult,
  lm,
  MarkdownString,
} from 'vscode';
import type { AssistantTool } from '../api/core/tool';
import type { ToolName } from '../api/core/tool-inputs';
import { findAndQueryTopology, requireEngineSession } from '../core/sessions/lookup';
import type { KeyConflictResolver } from '../diagnosis/repair-plans/repair-plan';
import type { Confirmation } from '../topologies/proposal';
import type { CommandContext } from './core/command-context';
import { errorSentence, localize } from './core/localize';
import { registerMcpServer } from './core/mcp-server';
import { escapeMarkdown } from './core/tree/topology-rows';

/**
 * The context for the engine that a tool's input refers to: the one it names, or the one that has the named topology.
 * @throws Failure if there is no such engine, or none is responding
 */
export async function contextForToolInput(context: CommandContext, input: unknown): Promise<CommandContext> {
  const { engineSessions: sessions } = context;
  if (typeof input !== 'object' || input === null) return context;
  if ('engine' in input && typeof input.engine === 'string')
    return context.contextForEngineOf(requireEngineSession(sessions, input.engine).id);
  if (!sessions.hasSeveralEngines || !('topology' in input) || typeof input.topology !== 'string')
    return context;
  // If no engine has the topology, the tool itself reports that.
  const match = await findAndQueryTopology(sessions, input.topology);
  return match ? context.contextForEngineOf(match.topology.id) : context;
}

/**
 * Offers the tools to the editor's assistant, either as an MCP server or as language model tools, so that none appears
 * twice. Tools that change something ask the user first.
 */
export const registerAssistantTools = (
  context: CommandContext,
  { extensionPath, packageJSON }: Extension<unknown>,
): Disposable =>
  registerMcpServer(extensionPath) ??
  registerLanguageModelTools(context, packageJSON.contributes.languageModelTools);

function registerLanguageModelTools(
  context: CommandContext,
  declaredTools: readonly { name: string }[],
): Disposable {
  // Editors that are derived from VS Code may lack this part of its API.
  if (typeof lm?.registerTool !== 'function') return new Disposable(() => {});
  const register = ({ name }: { name: string }): Disposable => {
    const toolName = name.replace('redisTopology_', '') as ToolName;
    const loadTool = async () => (await import('./deferred')).ASSISTANT_TOOLS[toolName];
    return lm.registerTool(name, lazyLanguageModelTool(context, loadTool));
  };
  return Disposable.from(...declaredTools.map(register));
}

/** Wraps a tool for VS Code; its code is loaded when an assistant first calls it. */
export function lazyLanguageModelTool(
  context: CommandContext,
  loadTool: () => Promise<AssistantTool>,
): LanguageModelTool<object> {
  return {
    prepareInvocation: ({ input }) =>
      withReadableErrors(async () => {
        const tool = await loadTool();
        const question =
          tool.confirm && (await tool.confirm(await contextForToolInput(context, input), input));
        return {
          invocationMessage: localize(tool.progressMessage(input)),
          ...(question && {
            confirmationMessages: { title: localize(question.title), message: confirmationMessage(question) },
          }),
        };
      }),
    invoke: ({ input }, token) =>
      withReadableErrors(async () => {
        const abortController = new AbortController();
        const cancelSubscription = token.onCancellationRequested(() => abortController.abort());
        try {
          const tool = await loadTool();
          const engineContext = await contextForToolInput(context, input);
          const operation = { signal: abortController.signal, reportStep: () => {} };
          const reply = await tool.invoke(engineContext, input, { operation, resolveKeyConflict });
          return new LanguageModelToolResult([new LanguageModelTextPart(reply)]);
        } finally {
          cancelSubscription.dispose();
        }
      }),
  };
}

/** The confirmation: what the plan means, followed by what it does. */
function confirmationMessage({ remarks, stepLines: lines }: Confirmation): MarkdownString {
  const message = new MarkdownString();
  for (const remark of remarks) message.appendMarkdown(`${escapeMarkdown(localize(remark))}\n\n`);
  return message.appendCodeblock(lines.map(localize).join('\n'));
}

const resolveKeyConflict: KeyConflictResolver = async (conflict) =>
  (await import('./deferred')).askToResolveKeyConflict(conflict);

/** Rethrows errors with the message that a user would see, for the assistant to read. */
async function withReadableErrors<T>(action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw new Error(errorSentence(error), { cause: error });
  }
}
