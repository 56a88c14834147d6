// SPDX-License-Identifier: Apache-2.0
/* driver.mjs - runs JavaScript clients that are controlled by commands from a test: see
 * driver.py */
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';

/** @type {typeof import('../../../../clients/web/aurora.js')} */
const { AuroraError, DiscoveryClient } = await import(process.env.MODULE ?? '');

/**
 * @typedef {import('../../../../clients/web/aurora.js').DiscoveryClient} Client
 * @typedef {{id: number, order: string, client: string, name: string, words: any[],
 *   options: Record<string, any>}} Order
 */

/** @type {Map<string, Client>} */
const clients = new Map();

/** @param {Record<string, unknown>} what */
const say = (what) => process.stdout.write(`${JSON.stringify(what)}\n`);

/* --- Converting the Python client's names and units ------------------------------------------ */

/** @param {string} name */
const styled = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

/** @type {Record<string, [string, number]>} */
const UNITS = { ttl: ['ttlSeconds', 1], timeout: ['timeoutMs', 1000],
                heartbeat_interval: ['heartbeatMs', 1000] };

/** @type {Record<string, string>} */
const FIELDS = { endpoint: 'endpoints', ttl_seconds: 'ttl', timeoutMs: 'timeout',
                 heartbeatMs: 'heartbeat_interval' };

/** Reasons of `down` events that the Python client names differently.
 * @type {Record<string, string>} */
const REASONS = { 'not-in-snapshot': 'gone-meanwhile' };

/** Error codes for which the Python client has only a more general one.
 * @type {Record<string, string>} */
const CODES = { 'too-large': 'nonsense', 'no-websocket': 'unreachable' };

/** @param {Record<string, any>} options */
function optionsOf(options) {
  const { protect, ...rest } = options;
  const given = Object.entries(rest).map(([name, value]) => {
    const [ours, factor] = UNITS[name] ?? [styled(name), 1];
    return [ours, factor === 1 ? value : value * factor];
  });
  const token = typeof protect === 'string' ? { leaseToken: protect } : {};
  return { protect: protect !== false, ...token, ...Object.fromEntries(given) };
}

/** Converts a filter. @param {any} archetypes @param {Record<string, any>} options */
const filterOf = (archetypes, options) => Object.fromEntries(
  Object.entries({ archetypes, ...options }).map(([name, value]) => [styled(name), value]));

/** Converts a command into the arguments of a method.
 * @type {Record<string, (order: Order) => any[]>} */
const WORDS = {
  discover: ({ words: [archetypes], options }) =>
    [Object.keys(options).length ? filterOf(archetypes, options) : archetypes],
  choose: ({ words: [archetypes], options: { cached, ...filter } }) =>
    [filterOf(archetypes, filter), { cached }],
  wait_for: ({ words: [archetypes], options: { timeout, ...filter } }) =>
    [filterOf(archetypes, filter), timeout ? { timeout: timeout * 1000 } : {}],
  register: ({ options }) => [options],
  ask: ({ words, options: { timeout = 30, ...more } }) =>
    [...words, { ...more, timeout: timeout * 1000 }],
};

/** Converts an event into the arguments of the Python client's callbacks.
 * @type {Record<string, (event: any) => any[]>} */
const TOLD = {
  message: (event) => [event.from, event.data],
  missed: (event) => [event.group, event.count],
  state: (event) => [event.state, event.reason],
};

/** Python methods that are promises in the JavaScript client. @type {Record<string, string>} */
const PROMISED = { wait_registered: 'registered', wait_ended: 'ended' };

/* --- Commands -------------------------------------------------------------------------------- */

/** @param {Client} client @param {Order} order */
function listened(client, { order, client: name, name: event }) {
  client[order](event, (told) => say({ client: name, event, data: TOLD[event](told) }));
}

/** @type {Record<string, (client: Client, order: Order) => unknown>} */
const ORDERS = {
  call(client, order) {
    const found = client[PROMISED[order.name] ?? styled(order.name)];
    if (typeof found !== 'function') return found;
    return found.apply(client, WORDS[order.name]?.(order) ?? order.words);
  },
  on: listened,
  once: listened,
  loop(client, { client: name, name: events }) {
    const told = client[events]();
    (async () => {
      for await (const event of told)
        say({ client: name, event: events, data: TOLD[events.slice(0, -1)](event) });
      say({ client: name, event: 'end of loop', data: [] });
    })();
  },
  watch(client, { client: name, words: [archetypes], options }) {
    const watch = client.watch(filterOf(archetypes, options));
    const tell = (/** @type {string} */ event, id = '', /** @type {string[]} */ ...more) =>
      say({ client: name, event, data: [id, ...more] });
    watch.on('up', ({ peer }) => tell('up', peer.peer_id));
    watch.on('update', ({ peer }) => tell('update', peer.peer_id));
    watch.on('down', ({ peer, reason }) => tell('down', peer.peer_id, REASONS[reason] ?? reason));
    watch.on('snapshot', () => tell('synced'));
  },
  follow(client, { client: name, name: archetypes }) {
    const watch = client.watch({ archetypes });
    for (const event of /** @type {const} */ (['up', 'update', 'down']))
      watch.on(event, async ({ peer }) => {
        await new Promise((resolve) => setTimeout(resolve, Math.random() * 20));
        say({ client: name, event, data: [peer.peer_id, peer.metadata] });
      });
  },
  answer(client, { client: name }) {
    return client.answer((data, { from, headers }) => {
      if (data === 'wait') {
        say({ client: name, event: 'job', data: [data] });
        return new Promise(() => {});
      }
      if (data?.read) return readFile(data.read, 'utf8');
      if (data === 'long') return 'ü'.repeat(2_000_000);
      if (data?.more) {
        const [status, headers] = data.more;
        return new Response(Array.isArray(data.body) ? Uint8Array.from(data.body) : data.body,
                            { status, headers });
      }
      if (Object.keys(headers).length === 0) return [from, data];
      return new Response(JSON.stringify([headers, data]), {
        status: 201, headers: { 'Content-Type': 'application/json', 'Mcp-Session-Id': 's1' } });
    });
  },
  join(client, { client: name, name: group }) {
    return client.join(group, ({ from, data }) => say({ client: name, event: group,
                                                        data: [from, data] }));
  },
};

/** @param {Order} order */
async function done(order) {
  if (order.order !== 'create') return ORDERS[order.order](clients.get(order.client), order);
  const client = await DiscoveryClient.create(optionsOf(order.options));
  clients.set(order.client, client);
  return client.peerId;
}

/** @param {Order} order */
async function obey(order) {
  try {
    say({ id: order.id, value: await done(order) ?? null });
  } catch (error) {
    const { field = null, status = null, message } = error;
    const ours = error instanceof AuroraError ? error.code : 'fault';
    const code = status ? 'refused' : CODES[ours] ?? ours;
    say({ id: order.id, error: { code, field: FIELDS[field ?? ''] ?? field, status, message } });
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const order = { words: [], options: {}, ...JSON.parse(line) };
  if (order.order === 'end') throw new Error('as it was told');
  obey(order);
}
