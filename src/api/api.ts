import type { Application } from '../core/application';
import type { apiCalls } from './api-calls';
import type { TopologyLabApi } from './types';

/** The API for other extensions. Its code is loaded on first use, to keep the activation short. */
export function createLazyTopologyLabApi(
  app: Application,
  load: () => Promise<{ readonly apiCalls: typeof apiCalls }>,
): TopologyLabApi {
  const loadCalls = async () => (await load()).apiCalls(app);
  return {
    version: 1,
    onDidChange: (listener) => ({ dispose: app.engineSessions.subscribe(() => listener()) }),
    list: async () => (await loadCalls()).list(),
    snapshot: async (...args) => (await loadCalls()).snapshot(...args),
    findings: async (...args) => (await loadCalls()).findings(...args),
    create: async (...args) => (await loadCalls()).create(...args),
    apply: async (...args) => (await loadCalls()).apply(...args),
    failOver: async (...args) => (await loadCalls()).failOver(...args),
    reshard: async (...args) => (await loadCalls()).reshard(...args),
    repair: async (...args) => (await loadCalls()).repair(...args),
    repairAll: async (...args) => (await loadCalls()).repairAll(...args),
    remove: async (...args) => (await loadCalls()).remove(...args),
  };
}
