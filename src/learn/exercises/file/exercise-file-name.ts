/** Finds exercise files, such as `quorum.redis-exercise.json`. VS Code's globs are case-sensitive. */
export const EXERCISE_FILE_GLOB = '**/*[rR]edis-[eE]xercise.[jJ][sS][oO][nN]';

export const isExerciseFile = (path: string): boolean => /redis-exercise\.json$/i.test(path);
