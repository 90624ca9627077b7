/** The programs that drills have started. Releases up to 1.5 also stored programs that never got as far as a drill. */
export const programsWithDrills = <Program extends { readonly drills: readonly unknown[] }>(
  stored: readonly Program[] = [],
): readonly Program[] => stored.filter(({ drills }) => drills.length > 0);
