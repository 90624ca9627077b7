import { unsupportedError } from './http-error';

/** How an image is run, in the field names of Docker's API. */
export interface ImageConfig {
  Env: string[];
  Entrypoint: string[] | null;
  Cmd: string[] | null;
  User: string;
  WorkingDir: string;
  ExposedPorts: Record<string, object>;
  Volumes: Record<string, object>;
  Labels: Record<string, string>;
}

const SUPPORTED_INSTRUCTION_PATTERN = /^(ENV|LABEL|ENTRYPOINT|CMD|USER|WORKDIR|EXPOSE|VOLUME)$/i;

/** The settings that Dockerfile instructions give a new image, as for `docker import --change`. @throws HttpError */
export function imageConfigFromInstructions(changes: readonly string[]): ImageConfig {
  const instructions = changes.map((change) => {
    const [, name = '', value = ''] = /^\s*(\w+)\s+(.*?)\s*$/s.exec(change) ?? [];
    if (!SUPPORTED_INSTRUCTION_PATTERN.test(name)) throw unsupportedError(`change an image by "${change}"`);
    return { name: name.toUpperCase(), value };
  });
  const valuesOfInstruction = (instruction: string): string[] =>
    instructions.filter(({ name }) => name === instruction).map(({ value }) => value);
  const ports = valuesOfInstruction('EXPOSE').map((port) => (port.includes('/') ? port : `${port}/tcp`));
  const labels = valuesOfInstruction('LABEL').map((label) => label.split(/=(.*)/s));
  return {
    Env: valuesOfInstruction('ENV'),
    Entrypoint: valuesOfInstruction('ENTRYPOINT').map(parseCommand).at(-1) ?? null,
    Cmd: valuesOfInstruction('CMD').map(parseCommand).at(-1) ?? null,
    User: valuesOfInstruction('USER').at(-1) ?? '',
    WorkingDir: valuesOfInstruction('WORKDIR').at(-1) ?? '',
    ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    Volumes: Object.fromEntries(valuesOfInstruction('VOLUME').map((path) => [path, {}])),
    Labels: Object.fromEntries(labels.map(([name = '', content = '']) => [name, content])),
  };
}

const parseCommand = (value: string): string[] =>
  value.startsWith('[') ? (JSON.parse(value) as string[]) : ['/bin/sh', '-c', value];
