import { applyTool } from './tools/apply';
import { drillTool, failOverTool, repairTool, reshardTool } from './tools/changing';
import type { ToolName } from './tools/inputs';
import { createTool, removeTool } from './tools/lifecycle';
import { listTool, readTool } from './tools/reading';
import type { AssistantTool } from './tools/tool';

/** All tools. In the manifest and for MCP, their names begin with `redisTopology_`. */
export const TOOLS: Readonly<Record<ToolName, AssistantTool>> = {
  list: listTool,
  read: readTool,
  create: createTool,
  apply: applyTool,
  failOver: failOverTool,
  drill: drillTool,
  reshard: reshardTool,
  repair: repairTool,
  remove: removeTool,
};
