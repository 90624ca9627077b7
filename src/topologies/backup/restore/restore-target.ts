import { Failure } from '../../../core/model/failure';
import { RESTORE_CLIENT_PREFIX } from '../../../core/model/sample-traffic';
import type { Login } from '../../../core/model/secrets';
import type { ByteString } from '../../../core/model/slots/key-names';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import { slotOwners } from '../../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../../core/redis/connection';
import { type ConnectedServer, runInDatabase } from '../../nodes/keyspace';
import { serverTargetOf } from '../../nodes/node-handle';
import type { OperationScope } from '../../nodes/operation-scope';
import { awaitAllThenThrow } from '../../nodes/wait';
import type { TopologyWithMasters } from '../data-masters';

export interface RestoreTargetMaster extends ConnectedServer {
  readonly node: NodeSnapshot;
  readonly replicas: readonly NodeSnapshot[];
}

/** The masters that a backup is restored to. */
export interface RestoreTarget {
  readonly topology: TopologySnapshot;
  readonly masters: readonly [RestoreTargetMaster, ...RestoreTargetMaster[]];
  masterOfKey(key: Buffer | ByteString): RestoreTargetMaster;
  /** Makes its connections those of another user, also after they reconnect. @throws Failure, NoRouteError, NoReplyError */
  logIn(login: Login & { readonly user: string }): Promise<void>;
  /** A further connection as the same user, which the caller closes. @throws Failure if the node is gone */
  connect(node: NodeSnapshot): NodeConnection;
  close(): void;
}

/** The context that every step of a restore works with. */
export interface RestoreScope extends OperationScope {
  readonly target: RestoreTarget;
}

/**
 * Connects to the masters of a topology.
 * @param clientName by default the one for which sample traffic stays away
 * @throws Failure when a cluster slot has no owner, because its keys could not be restored
 */
export function openRestoreTarget(
  monitor: RedisServerAccess,
  { topology, masters: nodes }: TopologyWithMasters,
  clientName = RESTORE_CLIENT_PREFIX,
): RestoreTarget {
  let loginOverride: Login | undefined;
  const connect = (node: NodeSnapshot): NodeConnection => {
    const target = serverTargetOf(monitor, node);
    const login = async (): Promise<Login | undefined> => loginOverride ?? target.readLogin?.();
    return new NodeConnection({ ...target, clientName, readLogin: login });
  };
  const [first, ...others] = nodes.map((node): RestoreTargetMaster => {
    const replicas = topology.nodes.filter((one) => masterOf(one, topology)?.id === node.id);
    return { node, replicas, name: node.name, connection: connect(node) };
  });
  if (!first) throw new Failure(text('{0} has no responding master', topology.name));
  const masters = [first, ...others] as const;
  const close = (): void => {
    for (const { connection } of masters) connection.close();
  };
  const logIn: RestoreTarget['logIn'] = async (login) => {
    loginOverride = login;
    await awaitAllThenThrow(
      masters.map((master) => runInDatabase(master, 0, [['AUTH', login.user, login.password]])),
    );
  };
  const target = { topology, masters, logIn, connect, close };
  if (topology.shape !== 'cluster') return { ...target, masterOfKey: () => first };
  const { ownerIdBySlot: owner, unservedCount } = slotOwners(topology);
  if (unservedCount > 0)
    throw new Failure(
      text('{0} slots of {1} are unassigned, so their keys cannot be restored', unservedCount, topology.name),
      {
        next: text('Repair it first.'),
        remedies: ['openDashboard'],
      },
    );
  const byId = new Map(masters.map((master) => [master.node.id, master]));
  const bySlot = owner.map((id) => byId.get(id ?? ''));
  return { ...target, masterOfKey: (key) => bySlot[keySlotOfBytes(key)] ?? first };
}
