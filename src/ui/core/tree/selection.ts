/** The row selected in the tree: commands invoked elsewhere most likely refer to it. */
let selectedRowId: string | undefined;

export const getSelectedRowId = (): string | undefined => selectedRowId;

export function setSelectedRowId(id: string | undefined): void {
  selectedRowId = id;
}

/** Whether this topology or node is selected; for a topology, also whether a row below it is. */
export const isSelectedInTree = (id: string): boolean =>
  selectedRowId === id || selectedRowId?.split(/[/#]/, 1)[0] === id;

/** The choices for a picker in their order, except that the selected ones come first, where Enter accepts them. */
export const sortSelectedFirst = <T>(items: readonly T[], isSelectedItem: (item: T) => boolean): T[] =>
  [...items].sort((a, b) => Number(isSelectedItem(b)) - Number(isSelectedItem(a)));

/**
 * Whether a command comes from the tree, but a row is missing from its arguments. VS Code passes undefined for a row that it
 * is loading again or that has been removed, whereas the Command Palette passes no arguments.
 */
export const isRowMissing = (args: readonly unknown[]): boolean =>
  args.length > 1 &&
  [args[0], ...(Array.isArray(args[1]) ? args[1] : [])].some((row) => row === undefined || row === null);

/** The clicked row, and then the other selected rows if it is one of them. Empty if any of these is missing. */
export function rowsInCommandArgs(args: readonly unknown[]): readonly string[] {
  const [clickedRow, selectedRows] = args;
  if (typeof clickedRow !== 'string' || isRowMissing(args)) return [];
  const isAmongSelected = Array.isArray(selectedRows) && selectedRows.includes(clickedRow);
  return isAmongSelected ? [...new Set<string>([clickedRow, ...selectedRows])] : [clickedRow];
}
