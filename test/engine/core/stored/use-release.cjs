// Runs in a copy of a released version: creates topologies, fills them, backs them up, and prints what it made.
const { writeSync } = require('node:fs');
const { homedir } = require('node:os');
const { resolve } = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');

/** Where the release has the modules that earlier ones had elsewhere, and what it calls their functions. */
let moved = {};
let renamed = {};
function load(path) {
  const exported = require(resolve('src', moved[path] ?? path));
  const aliases = Object.entries(renamed[path] ?? {}).map(([old, name]) => [old, exported[name]]);
  return { ...exported, ...Object.fromEntries(aliases) };
}
const operation = { signal: new AbortController().signal, step() {} };

const RELEASES = {
  '1.0.0'() {
    const log = load('model/log').silentLog;
    const endpoint = () => load('docker/endpoint').resolveEndpoint({ env: process.env, home: homedir() });
    const monitor = new (load('topology/lab').Lab)({ endpoint, log });
    const timeline = new (load('topology/timeline').Timelines)(monitor);
    const stored = {};
    const memento = {
      keys: () => [],
      get() {},
      update: async (key, value) => Object.assign(stored, { [key]: value }),
    };
    const storage = new (load('ui/panel/timeline-storage').TimelineStorage)(
      memento,
      timeline,
      monitor.store,
      log,
    );
    return {
      monitor,
      timeline,
      stored,
      create: async (spec, password) =>
        (await load('operations/create').createTopology(monitor, spec, { password }, operation)).id,
      backUp: ({ id, name }) =>
        load('operations/saved-data/save').saveTopologyData(monitor, id, name, operation),
      close: () => storage.flush(),
    };
  },
  '1.1.0'() {
    const app = load('cli/application').createApplication({}, load('domain/log').silentLog);
    return {
      ...app,
      stored: {},
      create: (spec, password) => load('app/create').createTopology(app, spec, password, operation),
      backUp: (topology) => load('app/backup').createBackup(app, topology, topology.name, operation),
    };
  },
  '1.2.0'() {
    const app = RELEASES['1.1.0']();
    return {
      ...app,
      async change(topology, fields) {
        const request = { fields, omitted: 'keep' };
        await (await load('app/proposals/apply').proposeApply(app, topology, request, operation)).run(
          operation,
        );
      },
      async exercise({ name, image, firstPort }) {
        const { exerciseSpec, startExercise, doExerciseStep } = load('app/exercise');
        const id = await startExercise(
          app,
          { ...exerciseSpec('replication', name, image), firstPort },
          operation,
        );
        await doExerciseStep(app, await app.monitor.askAll(id), operation);
        return app.monitor.store.get(id).exercise;
      },
    };
  },
  '1.3.0'() {
    const app = RELEASES['1.2.0']();
    return {
      ...app,
      async transcript(name) {
        const { id } = await load('app/topologies').readTopology(app, name);
        await app.sessions.of(id)?.flush();
        return load('monitor/transcript').transcriptOf(app.monitor, id).ofExercise();
      },
      async offer({ options, agoMs }) {
        const redis = await load('cli/library').startTopology({ ...options, reuse: true });
        const { now } = Date;
        Date.now = () => now() - agoMs;
        await redis.remove();
        Date.now = now;
        return redis.name;
      },
      async drill(topology) {
        const { Redis } = require('ioredis');
        const port = topology.nodes[0].port;
        const client = new Redis({ port, host: '127.0.0.1', connectionName: 'worker' }).on('error', () => {});
        const timer = setInterval(() => client.get('b').catch(() => {}), 50);
        const proposal = await load('app/proposals/drill').proposeDrill(app, topology, { fault: 'freeze' });
        await proposal.run(operation);
        clearInterval(timer);
        client.disconnect();
      },
      /** Calls `exit` when a restore is about to delete the data. */
      async beginRestore(name, exit) {
        const topology = await load('app/topologies').readTopology(app, name);
        const { saved } = await load('docker/volumes').listBackups(await app.monitor.connect());
        const step = ({ key }) => key === 'Deleting the current data' && exit();
        const backup = saved.find((one) => one.name === name);
        await load('app/backup').restoreBackup(app, backup, topology, { ...operation, step });
        throw new Error('the restore was not interrupted');
      },
    };
  },
  '1.4.0': () => RELEASES['1.3.0'](),
  '1.5.0'() {
    moved = {
      'app/backup': 'app/backup/backup',
      'app/create': 'app/create/create',
      'app/exercise': 'app/exercise/exercise',
      ...moved,
    };
    const app = RELEASES['1.4.0']();
    const { startNodes, stopNodes, restartNodes } = load('operations/lifecycle');
    const read = (name) => load('app/topologies').readTopology(app, name);
    const acts = {
      backUp: async (name) => app.backUp(await read(name)),
      async stop(name, nodeId) {
        await read(name);
        await stopNodes(app.monitor, [nodeId], operation);
      },
      /** Also finds topologies that were created elsewhere. */
      async stopAll(name) {
        const own = load('cli/application').createApplication(
          { discovery: true },
          load('domain/log').silentLog,
        );
        const ids = (await load('app/topologies').readTopology(own, name)).nodes.map(({ id }) => id);
        await stopNodes(own.monitor, ids, operation);
        await own.close();
      },
      async startWithLoss(name, nodeId) {
        await read(name);
        await startNodes(app.monitor, [nodeId], { ...operation, acceptLoss: true });
      },
      /** Calls `exit` when the node has stopped. */
      async dieInRestart(name, nodeId, exit) {
        await read(name);
        const step = ({ key }) => key === 'Starting {0}' && exit();
        await restartNodes(app.monitor, [nodeId], { ...operation, step });
        throw new Error('the restart was not interrupted');
      },
      /** Calls `exit` when the new container is about to get the data. */
      async dieInRecreation(containerId, exit) {
        const { replaceContainer } = load('docker/replace-container');
        await replaceContainer(
          await app.monitor.connect(),
          containerId,
          {},
          () => {},
          exit,
          operation.signal,
        );
      },
    };
    return { ...app, acts };
  },
  '1.6.0'() {
    moved = {
      'docker/replace-container': 'docker/containers/replace-container',
      'docker/volumes': 'docker/volumes/volumes',
      ...moved,
    };
    return RELEASES['1.5.0']();
  },
  '1.7.0'() {
    moved = { 'operations/lifecycle': 'operations/lifecycle/lifecycle', ...moved };
    const app = RELEASES['1.6.0']();
    const read = (name) => load('app/topologies').readTopology(app, name);
    const acts = {
      ...app.acts,
      async kill(name, nodeId) {
        await read(name);
        await load('operations/lifecycle').killNodes(app.monitor, [nodeId], operation);
      },
      /** Calls `exit` when the sentinels that do not know this new master are paused. */
      async dieInPause(name, nodeId, exit) {
        const { id, nodes } = await read(name);
        const master = nodes.find((node) => node.id === nodeId);
        const { withoutMisledSentinels } = load('operations/take-down/misled-sentinels');
        await withoutMisledSentinels(app.monitor, id, master, operation, exit);
      },
    };
    return { ...app, acts };
  },
  '1.8.0'() {
    // Its library starts a second process for this module, which would neither see our clock nor die with us.
    moved = { 'domain/log': 'domain/model/log', 'cli/library': 'cli/library/start-topology' };
    return RELEASES['1.7.0']();
  },
  '2.0.0'() {
    moved = {
      'app/backup': 'topologies/backup/backup',
      'app/create': 'topologies/create/create',
      'app/proposals/apply': 'topologies/apply/apply',
      'app/proposals/drill': 'drills/drill/drill',
      'app/topologies': 'topologies/find-topologies',
      'cli/application': 'cli/core/application',
      'cli/library': 'cli/library/start-topology',
      'docker/replace-container': 'core/docker/containers/replace-container',
      'docker/volumes': 'core/docker/volumes/volumes',
      'domain/log': 'core/model/log',
      'monitor/transcript': 'learn/exercises/transcript',
      'operations/lifecycle': 'topologies/start-stop/lifecycle',
      'operations/take-down/misled-sentinels': 'topologies/start-stop/misled-sentinels',
    };
    renamed = {
      'app/backup': { createBackup: 'backUpTopology', restoreBackup: 'restoreTopology' },
      'app/create': { createTopology: 'setUpTopology' },
    };
    const app = RELEASES['1.7.0']();
    const read = (name) => load('app/topologies').readTopology(app, name);
    const { proposeHeal, proposePartition } = load('topologies/partition/partition');
    const { answerQuestion, askForHelp, doExerciseStep } = load('learn/exercises/runner/runner');
    const acts = {
      ...app.acts,
      /** Cuts a master off, has it accept three writes, and waits until the other side has replaced it. */
      async partition(name, nodeId) {
        await proposePartition(app, await read(name), [nodeId]).run(operation);
        const { id } = await read(name);
        const master = await app.monitor.connectionTo(nodeId);
        for (const n of [1, 2, 3]) await master.run(['SET', `{b}lost:${n}`, 'write']);
        const isReplaced = ({ nodes }) => nodes.find((node) => node.id === nodeId).soleWrites;
        while (!isReplaced(await app.monitor.query(id))) await sleep(200);
      },
      /** @returns the activity, once it tells of the loss */
      async splitBrain(name, nodeId) {
        await acts.partition(name, nodeId);
        const topology = await read(name);
        await proposeHeal(app, topology).run(operation);
        const activity = () => app.timeline.latest(topology.id, 100);
        for (; !activity().some(({ loss }) => loss); await sleep(200)) await app.monitor.query(topology.id);
        // The release adds these ids when it stores the texts.
        const { idOfWords } = load('core/stored/event-texts');
        const withId = (_, value) => (value?.key && value.args ? { ...value, id: idOfWords(value) } : value);
        return JSON.parse(JSON.stringify(activity(), withId));
      },
    };
    return {
      ...app,
      acts,
      /** Does the first step. In an exercise with questions, it also answers the second, and asks for a hint. */
      async exercise({ name, image, firstPort }, key = 'replication') {
        const { exerciseSpec, startExercise } = load('learn/exercises/exercise');
        const plan = load('learn/exercises/course').COURSE[key];
        const spec = { ...exerciseSpec(plan, name, image), firstPort };
        const id = await startExercise(app, spec, operation, plan);
        const hasQuestions = Boolean(plan.steps[0].question);
        if (hasQuestions) await answerQuestion(app, id, 0, 1);
        await doExerciseStep(app, await app.monitor.askAll(id), operation);
        if (hasQuestions) {
          await answerQuestion(app, id, 1, 3);
          await askForHelp(app, id, 1, 'hint');
        }
        return app.monitor.store.get(id).exercise;
      },
    };
  },
};

async function main(
  version,
  { specs, changes, exerciseSpec, course, offers = [], abandons, drills, interruptsRestore, act },
) {
  const release = RELEASES[version]();
  const { monitor, timeline, stored, create, change, exercise, backUp, close } = release;
  const made = [];
  for (const spec of specs) {
    const id = await create(spec, spec.auth === 'password' ? 'chosen' : undefined);
    if (changes) await change(await monitor.askAll(id), changes);
    const topology = await monitor.askAll(id);
    // In a cluster, each of these keys belongs to another master.
    const keys = ['b', 'c', 'a'];
    const masters = topology.nodes.filter(({ intended }) => intended === 'master');
    for (const [i, key] of keys.entries())
      await (await monitor.connectionTo(masters[i % masters.length].id)).run(['SET', key, `value of ${key}`]);
    await backUp(topology);
    if (drills) await release.drill(topology);
    timeline.note(id, { severity: 'good', what: { key: 'Filled {0}', args: [spec.name] }, nodes: [] });
    made.push({ id, name: spec.name, nodes: topology.nodes.map((node) => node.id) });
  }
  const topologies = made.map((one) => ({ ...one, activity: timeline.latest(one.id, 100) }));
  const progress = exerciseSpec && (await exercise(exerciseSpec, course));
  const transcript = exerciseSpec && (await release.transcript?.(exerciseSpec.name));
  const offered = [];
  for (const offer of offers) offered.push(await release.offer(offer));
  const abandoned = abandons && (await load('cli/library').startTopology(abandons)).name;
  const result = (activity) =>
    JSON.stringify({ topologies, stored, progress, transcript, offered, abandoned, activity });
  const exit = () => {
    writeSync(process.stdout.fd, result());
    process.exit();
  };
  if (interruptsRestore) await release.beginRestore(specs[0].name, exit);
  const activity = act && (await release.acts[act[0]](...act.slice(1), exit));
  await close();
  process.stdout.write(result(activity), () => process.exit());
}

void main(process.argv[2], JSON.parse(process.argv[3]));
