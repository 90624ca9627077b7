// Runs before each file of the project `engine-built-in`, and selects the engine that own-engine.ts started for this worker.
const sockets: readonly string[] = JSON.parse(process.env.LAB_WORKER_SOCKETS ?? '[]');
const socket = sockets[Number(process.env.VITEST_POOL_ID) - 1];
if (socket === undefined) throw new Error(`no engine was started for worker ${process.env.VITEST_POOL_ID}`);
process.env.DOCKER_HOST = `unix://${socket}`;
