import type { Command } from 'commander';
import { addGradeCommand } from './exercise-grade';
import { addTestCommand } from './exercise-test';

export function addCommands(program: Command): void {
  const exercise = program
    .command('exercise')
    .description('test exercises that you have written, and grade reports');
  addTestCommand(exercise);
  addGradeCommand(exercise);
}
