type Labeled = { readonly rawLabels: Readonly<Record<string, string>> };

export const composeProjectOf = (row: Labeled): string | undefined =>
  readNameLabel(row, 'com.docker.compose.project');

export const composeServiceOf = (row: Labeled): string | undefined =>
  readNameLabel(row, 'com.docker.compose.service');

/** Anyone can write labels, so invalid names are ignored. */
function readNameLabel({ rawLabels }: Labeled, label: string): string | undefined {
  const name = rawLabels[label];
  return name !== undefined && /^[a-z0-9][\w.-]*$/i.test(name) ? name : undefined;
}
