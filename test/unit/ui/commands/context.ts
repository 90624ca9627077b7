import { requireTopologyExists } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { exerciseTrackerOf } from '../../../../src/learn/exercises/exercise-tracker';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { master, observed, topology } from '../../../fixtures/offline/observed';

/** The context of a command with a single topology `t`, whose users have these passwords. */
export function contextWith(
  auth: Spec['auth'] = 'none',
  passwords: Readonly<Record<string, string>> = {},
): CommandContext {
  const store = new TopologyStore(exerciseTrackerOf);
  const spec = { ...defaultSpec('replication', 't', 'redis:8.0'), auth } as Spec;
  store.setTopologies([{ ...topology('replication', [observed(0, master())]), spec }]);
  const monitor = {
    store,
    otherMonitors: [],
    log: silentLog,
    now: () => 1,
    connect: async () => ({}),
    queryNodes: async (id: string) => store.get(id),
    queryNodesOrThrow: async (id: string) => requireTopologyExists(store.get(id)),
    credentials: {
      loginOf: async (_: string, user: string) =>
        passwords[user] === undefined ? undefined : { user, password: passwords[user] },
    },
  };
  const diagnostics = {
    diagnose: async (id: string) => ({ topology: store.get(id), findings: [], uncheckedInputs: [] }),
  };
  const workspaceState = { update: async () => {} };
  const context = {
    monitor,
    diagnostics,
    engineSessions: { watchedAddressSessionOf: () => undefined },
    workspaceState,
    log: silentLog,
    contextForEngineOf: () => context,
  } as unknown as CommandContext;
  return context;
}
