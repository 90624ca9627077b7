import type { ResolveConflict } from '../../domain/diagnosis/repair/repair-plan';
import type { Diagnoser } from '../../monitor/diagnoser';
import type { Provisioner } from '../../monitor/roles';
import type { Migrations } from '../migration/running-migrations';

export interface RepairContext {
  readonly monitor: Provisioner;
  readonly migrations: Migrations;
  readonly diagnostics: Pick<Diagnoser, 'diagnose' | 'examine' | 'examined'>;
  /** Asks the user to resolve conflicts that only the user can decide. */
  readonly decide: ResolveConflict;
}
