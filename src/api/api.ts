import type { Application } from '../core/application';
import type { apiCalls } from './acts';
import type { TopologyLabApi } from './types';

/** The API for other extensions. Its code is loaded on first use, to keep the activation short. */
export function topologyLabApi(
  app: Application,
  load: () => Promise<{ readonly apiCalls: typeof apiCalls }>,
): TopologyLabApi {
  const calls = async () => (await load()).apiCalls(app);
  return {
    version: 1,
    onDidChange: (listener) => ({ dispose: app.sessions.subscribe(() => listener()) }),
    list: async () => (await calls()).list(),
    snapshot: async (...args) => (await calls()).snapshot(...args),
    findings: async (...args) => (await calls()).findings(...args),
    create: async (...args) => (await calls()).create(...args),
    apply: async (...args) => (await calls()).apply(...args),
    failOver: async (...args) => (await calls()).failOver(...args),
    reshard: async (...args) => (await calls()).reshard(...args),
    repair: async (...args) => (await calls()).repair(...args),
    repairAll: async (...args) => (await calls()).repairAll(...args),
    remove: async (...args) => (await calls()).remove(...args),
  };
}
