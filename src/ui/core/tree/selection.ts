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
