import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';

export const isSingleServer = ({ shape, nodes }: TopologySnapshot): boolean =>
  shape === 'replication' && nodes.length === 1;

export const TRY_A_FAILOVER: Text = text(
  'To test a failover with a program that knows only one address, put an endpoint in front of a Sentinel topology: use {0}.',
  userAction('openEndpoint'),
);

/** Without it, a program that passes would seem ready for a managed service, where the server is replaced. */
export const noFailoverTried = ({ name }: TopologySnapshot): Text =>
  text('No failover was tried, because {0} is a single server. {1}', name, TRY_A_FAILOVER);
