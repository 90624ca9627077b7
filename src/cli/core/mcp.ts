import { once } from 'node:events';
import {
  type CallToolResult,
  ProtocolError,
  ProtocolErrorCode,
  Server,
  type Tool,
} from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import type { Command } from 'commander';
import { contributes } from '../../../package.json';
import type { AssistantTool } from '../../api/core/tool';
import { type ToolName, toolJsonSchemaOf } from '../../api/core/tool-inputs';
import { ASSISTANT_TOOLS } from '../../api/tools';
import type { Application } from '../../core/application';
import { abridgeLongText, errorMessage, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { requireEngineSession } from '../../core/sessions/lookup';
import type { Confirmation } from '../../topologies/proposal';
import { failureMessageForApiCallers, translateForCli } from './advice';
import { runCliCommand } from './invocation';
import { renderForCli } from './output';
import { confirmationLines } from './plans';

export function addCommands(program: Command): void {
  program
    .command('mcp')
    .description(
      'serve the tools for assistants over the Model Context Protocol, on standard input and output',
    )
    .addHelpText('after', '\nExample:\n  $ claude mcp add redis -- npx --no-install redis-topology-lab mcp')
    .action((_, command: Command) =>
      runCliCommand(command, undefined, ({ app, operation }) => serveTools(app, operation.signal), {
        onInterrupt: 'wait',
      }),
    );
}

const isToolName = (name: string): name is ToolName => Object.hasOwn(ASSISTANT_TOOLS, name);

/** @throws ProtocolError, which the protocol prescribes for an unknown tool */
function parseToolName(fullName: string): ToolName {
  const name = fullName.replace(/^redisTopology_/, '');
  if (isToolName(name)) return name;
  throw new ProtocolError(ProtocolErrorCode.InvalidParams, `Unknown tool: ${abridgeLongText(fullName)}`);
}

/** Whether the user has seen and agreed to the plan. There is no dialog here that could ask. */
const CONFIRM_FIELD_SCHEMA = {
  type: 'boolean',
  description:
    'Omit it at first: nothing is changed, and the plan is returned. Show the plan to the user, and set this to true once they have agreed.',
};

/** With the descriptions in the editor's manifest, so that assistants are told the same everywhere. */
const listTools = (): Tool[] =>
  contributes.languageModelTools.map(({ name, modelDescription }) => {
    const toolName = parseToolName(name);
    const inputSchema = toolJsonSchemaOf(toolName);
    const needsConfirmation = ASSISTANT_TOOLS[toolName].confirm !== undefined;
    return {
      name,
      description: modelDescription,
      inputSchema: {
        ...inputSchema,
        properties: {
          ...inputSchema.properties,
          ...(needsConfirmation && { confirm: CONFIRM_FIELD_SCHEMA }),
        },
      },
      // Creating or changing a topology may pull an image from a registry.
      annotations: {
        readOnlyHint: !needsConfirmation,
        destructiveHint: needsConfirmation,
        openWorldHint: toolName === 'create' || toolName === 'apply',
      },
    };
  });

/** Serves the tools until the client leaves or the signal is aborted. Calls are then canceled, and clean up first. */
async function serveTools(app: Application, signal: AbortSignal): Promise<void> {
  const runningCalls = new Set<Promise<CallToolResult>>();
  // An abort, or a broken input, ends the server just as the end of the input does.
  const clientLeft = once(process.stdin, 'end', { signal }).catch(() => {});
  // The server speaks the version of the protocol that the client opens with.
  const connection = serveStdio(() => createToolServer(app, runningCalls));
  await clientLeft;
  await connection.close();
  await Promise.all(runningCalls);
}

/** @param runningCalls holds each call until it has ended */
function createToolServer(app: Application, runningCalls: Set<Promise<CallToolResult>>): Server {
  const server = new Server(
    { name: 'redis-topology-lab', version: app.version },
    { capabilities: { tools: {} } },
  );
  server.setRequestHandler('tools/list', () => ({ tools: listTools() }));
  server.setRequestHandler('tools/call', async ({ params }, { mcpReq: { signal, notify, _meta } }) => {
    const token = _meta?.progressToken;
    let progress = 0;
    const step: OperationContext['reportStep'] = (message) => {
      if (token === undefined) return;
      const progressParams = { progressToken: token, progress: ++progress, message: renderForCli(message) };
      // The client may have left; the operation goes on all the same.
      notify({ method: 'notifications/progress', params: progressParams }).catch(() => {});
    };
    const call = callTool(app, ASSISTANT_TOOLS[parseToolName(params.name)], params.arguments ?? {}, {
      signal,
      reportStep: step,
    });
    runningCalls.add(call);
    return call.finally(() => runningCalls.delete(call));
  });
  return server;
}

async function callTool(
  app: Application,
  tool: AssistantTool,
  { confirm, ...input }: Readonly<Record<string, unknown>>,
  operation: OperationContext,
): Promise<CallToolResult> {
  try {
    if (typeof input.engine === 'string') requireEngineSession(app.engineSessions, input.engine);
    const isPlanConfirmed = confirm === true && tool.hasPendingPlan?.(input);
    // Asking also keeps the plan, so that exactly what was shown is done.
    const confirmation = isPlanConfirmed ? undefined : await tool.confirm?.(app, input);
    return textResult(
      confirmation
        ? describePlan(confirmation, confirm === true)
        : await tool.invoke(app, input, {
            operation,
            resolveKeyConflict: async () => 'leave',
            translate: translateForCli,
          }),
    );
  } catch (error) {
    return textResult(
      error instanceof Failure ? abridgeLongText(failureMessageForApiCallers(error)) : errorMessage(error),
      true,
    );
  }
}

const textResult = (text: string, isError = false): CallToolResult => ({
  content: [{ type: 'text', text }],
  ...(isError && { isError }),
});

const describePlan = (confirmation: Confirmation, wasConfirmed: boolean): string =>
  [
    ...confirmationLines(confirmation),
    '',
    ...(wasConfirmed
      ? [
          'confirm: true was not accepted yet: it confirms only a plan that was returned for exactly these arguments, and this is that plan.',
        ]
      : []),
    'Nothing has been changed. Show this to the user; if they agree, call the tool again with confirm: true.',
  ].join('\n');
