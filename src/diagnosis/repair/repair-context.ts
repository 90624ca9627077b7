import type { Migrations } from '../../core/activity/running-migrations';
import type { Diagnoser } from '../../core/monitor/diagnoser';
import type { Provisioner } from '../../core/monitor/roles';
import type { ResolveConflict } from './plans/repair-plan';

export interface RepairContext {
  readonly monitor: Provisioner;
  readonly migrations: Migrations;
  readonly diagnostics: Pick<Diagnoser, 'diagnose' | 'examine' | 'examined'>;
  /** Asks the user to resolve conflicts that only the user can decide. */
  readonly decide: ResolveConflict;
}
