import type { Command } from 'commander';
import { addTestCommand } from './exercise-test';

export function addCommands(program: Command): void {
  const exercise = program.command('exercise').description('work with exercises that you have written');
  addTestCommand(exercise);
}
