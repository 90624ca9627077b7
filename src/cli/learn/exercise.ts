import type { Command } from 'commander';
import { addExerciseGradeCommand } from './exercise-grade';
import { addExerciseTestCommand } from './exercise-test';

export function addCommands(program: Command): void {
  const exerciseCommand = program
    .command('exercise')
    .description('test exercises that you have written, and grade reports');
  addExerciseTestCommand(exerciseCommand);
  addExerciseGradeCommand(exerciseCommand);
}
