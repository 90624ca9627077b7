import { drillTool, failOverTool, repairTool, reshardTool } from './changing-tools';
import { lintTool } from './compose/lint-tool';
import type { AssistantTool } from './core/tool';
import type { ToolName } from './core/tool-inputs';
import { listTool, readTopologyTool } from './diagnosis/reading-tools';
import { applyTool, createTool, removeTool } from './topologies/lifecycle-tools';

/** All tools. In the manifest and for MCP, their names begin with `redisTopology_`. */
export const ASSISTANT_TOOLS: Readonly<Record<ToolName, AssistantTool>> = {
  list: listTool,
  read: readTopologyTool,
  lint: lintTool,
  create: createTool,
  apply: applyTool,
  failOver: failOverTool,
  drill: drillTool,
  reshard: reshardTool,
  repair: repairTool,
  remove: removeTool,
};
